//! The classification of every standard field of the messages that the gateway accepts. A standard field that is
//! not listed is rejected, too.

use super::Rule::{DescribesInstrument, Honoured, Informational, Only, Rejected, When};
use super::messages::*;
use super::{Field, conditions};

macro_rules! table {
    ($($rule:expr => [$($tag:literal $name:ident),+];)+) => {
        /// Each field once, with its name in FIX 5.0 SP2 or in the last version that has it.
        pub const FIELDS: &[Field] = &[$($(Field { tag: $tag, name: stringify!($name), rule: $rule },)+)+];
    };
}

table! {
    // Header and trailer, which the session layer handles.
    Honoured(ALL) => [
        8 BeginString, 9 BodyLength, 10 CheckSum, 34 MsgSeqNum, 35 MsgType, 43 PossDupFlag, 49 SenderCompID,
        50 SenderSubID, 52 SendingTime, 56 TargetCompID, 57 TargetSubID, 97 PossResend, 115 OnBehalfOfCompID,
        116 OnBehalfOfSubID, 122 OrigSendingTime, 128 DeliverToCompID, 129 DeliverToSubID, 142 SenderLocationID,
        143 TargetLocationID, 144 OnBehalfOfLocationID, 145 DeliverToLocationID, 1128 ApplVerID
    ];
    Informational => [
        89 Signature, 90 SecureDataLen, 91 SecureData, 93 SignatureLength, 212 XmlDataLen, 213 XmlData,
        347 MessageEncoding, 369 LastMsgSeqNumProcessed, 370 OnBehalfOfSendingTime, 553 Username, 554 Password,
        627 NoHops, 628 HopCompID, 629 HopSendingTime, 630 HopRefID, 1129 CstmApplVerID, 1156 ApplExtID
    ];

    // Identifiers and filters. A status request may repeat the account of its order; the report has the true one.
    Honoured(ALL) => [55 Symbol];
    Honoured(ORDER | MASS_CANCEL) => [11 ClOrdID];
    Honoured(ORDER | MASS_CANCEL | MASS_STATUS) => [1 Account, 54 Side];
    Honoured(CANCEL | REPLACE | STATUS) => [37 OrderID];
    Honoured(CANCEL | REPLACE) => [41 OrigClOrdID];
    Honoured(STATUS) => [790 OrdStatusReqID];
    Honoured(MASS_CANCEL) => [530 MassCancelRequestType];
    Honoured(MASS_STATUS) => [584 MassStatusReqID, 585 MassStatusReqType];
    Honoured(SECURITY_LIST) => [320 SecurityReqID, 559 SecurityListRequestType];
    Honoured(SECURITY_STATUS) => [324 SecurityStatusReqID];
    Honoured(SESSION_STATUS) => [335 TradSesReqID];
    Honoured(SECURITY_LIST | SECURITY_STATUS | SESSION_STATUS | MARKET_DATA) => [263 SubscriptionRequestType];
    Honoured(MARKET_DATA) => [
        146 NoRelatedSym, 262 MDReqID, 264 MarketDepth, 265 MDUpdateType, 266 AggregatedBook, 267 NoMDEntryTypes,
        269 MDEntryType
    ];

    // Terms of an order. A cancel or a status request may repeat them; it applies to the whole order.
    Honoured(ORDER) => [
        18 ExecInst, 38 OrderQty, 40 OrdType, 44 Price, 59 TimeInForce, 99 StopPx, 110 MinQty, 111 MaxFloor,
        126 ExpireTime, 432 ExpireDate, 1138 DisplayQty, 2362 SelfMatchPreventionID, 2964 SelfMatchPreventionInstruction
    ];

    // References, free text and timestamps.
    Informational => [
        58 Text, 60 TransactTime, 66 ListID, 70 AllocID, 75 TradeDate, 140 PrevClosePx, 229 TradeOriginationDate,
        354 EncodedTextLen, 355 EncodedText, 526 SecondaryClOrdID, 583 ClOrdLinkID, 768 NoTrdRegTimestamps,
        769 TrdRegTimestamp, 770 TrdRegTimestampType, 771 TrdRegTimestampOrigin, 1033 DeskType, 1034 DeskTypeSource,
        1035 DeskOrderHandlingInst, 1727 InformationBarrierID, 2422 OrderRequestID, 2839 TrdRegTimestampManualIndicator
    ];
    // The parties to the order, and regulatory flags.
    Informational => [
        47 Rule80A, 76 ExecBroker, 109 ClientID, 203 CoveredOrUncovered, 204 CustomerOrFirm, 376 ComplianceID,
        377 SolicitedFlag, 447 PartyIDSource, 448 PartyID, 453 NoPartyIDs, 480 CancellationRights,
        481 MoneyLaunderingStatus, 513 RegistID, 522 OwnerType, 523 PartySubID, 528 OrderCapacity,
        529 OrderRestrictions, 581 AccountType, 582 CustOrderCapacity, 660 AcctIDSource, 802 NoPartySubIDs,
        803 PartySubIDType, 1028 ManualOrderIndicator, 1029 CustDirectedOrder, 1030 ReceivedDeptID,
        1031 CustOrderHandlingInst, 1032 OrderHandlingInstSource, 1091 PreTradeAnonymity, 1724 OrderOrigination,
        1725 OriginatingDeptID, 1726 ReceivingDeptID, 1815 TradingCapacity, 2351 EncodedComplianceTextLen,
        2352 EncodedComplianceText, 2376 PartyRoleQualifier, 2404 ComplianceText, 2593 NoOrderAttributes,
        2594 OrderAttributeType, 2595 OrderAttributeValue
    ];
    // Routing up to this venue, which executes automatically and routes nothing onward.
    Informational => [21 HandlInst, 100 ExDestination, 1133 ExDestinationIDSource, 2704 ExDestinationType];
    // Booking, clearing and commission, which take place outside the venue.
    Informational => [
        12 Commission, 13 CommType, 77 PositionEffect, 81 ProcessCode, 427 GTBookingInst, 439 ClearingFirm,
        440 ClearingAccount, 479 CommCurrency, 494 Designation, 497 FundRenewWaiv, 544 CashMargin, 589 DayBookingInst,
        590 BookingUnit, 591 PreallocMethod, 635 ClearingFeeIndicator, 1816 ClearingAccountType
    ];

    // Descriptions of the instrument that Symbol (55) identifies.
    DescribesInstrument(&[]) => [
        22 SecurityIDSource, 106 Issuer, 107 SecurityDesc, 207 SecurityExchange, 348 EncodedIssuerLen,
        349 EncodedIssuer, 350 EncodedSecurityDescLen, 351 EncodedSecurityDesc, 454 NoSecurityAltID, 455 SecurityAltID,
        456 SecurityAltIDSource, 470 CountryOfIssue, 471 StateOrProvinceOfIssue, 472 LocaleOfIssue
    ];
    DescribesInstrument(&["CS", "FOR", "FXSPOT", "NONE"]) => [167 SecurityType];
    DescribesInstrument(&["4", "5"]) => [460 Product];

    // Accepted with the values that ask for what the venue does anyway.
    Only(&["0"]) => [63 SettlType, 775 BookingType, 854 QtyType, 1092 PriceProtectionScope];
    Only(&["N"]) => [114 LocateReqd, 121 ForexReq];
    Only(&["1"]) => [336 TradingSessionID, 338 TradSesMethod, 1084 DisplayMethod];
    Only(&["3"]) => [339 TradSesMode];
    Only(&["2"]) => [423 PriceType, 1083 DisplayWhen];
    // Market data: the daily opening price, no conflation by queue length, explicit deletes, tradeable local prices.
    Only(&["0"]) => [286 OpenCloseSettlFlag, 815 ApplQueueAction];
    Only(&["N"]) => [547 MDImplicitDelete];
    Only(&["1"]) => [537 QuoteType, 546 Scope, 1070 MDQuoteType];
    Rejected => [271 MDEntrySize, 812 ApplQueueMax, 1500 MDStreamID];
    // The entries of NoTradingSessions are checked field by field.
    Informational => [386 NoTradingSessions];
    // Groups that must be empty.
    Only(&["0"]) => [
        78 NoAllocs, 232 NoStipulations, 555 NoLegs, 711 NoUnderlyings, 864 NoEvents, 870 NoInstrAttrib,
        957 NoStrategyParameters, 1018 NoInstrumentParties, 1461 NoTargetPartyIDs, 1483 NoComplexEvents
    ];
    // Accepted if the rest of the message makes them redundant.
    When(conditions::ALREADY_EFFECTIVE) => [168 EffectiveTime];
    When(conditions::DISPLAYED_QUANTITY) => [210 MaxShow, 1088 RefreshQty];
    When(conditions::QUANTITY_CURRENCY) => [15 Currency];
    When(conditions::SECURITY_ID_CONSISTENT) => [48 SecurityID];
    When(conditions::COMMON_SHARE) => [461 CFICode];
    When(conditions::HAS_ORIG_CL_ORD_ID) => [586 OrigOrdModTime];
    When(conditions::ROLE_WITHOUT_FILTER) => [452 PartyRole];

    // Triggers, pegs, discretion, strategies and display methods.
    Rejected => [
        211 PegOffsetValue, 388 DiscretionInst, 389 DiscretionOffsetValue, 835 PegMoveType, 836 PegOffsetType,
        837 PegLimitType, 838 PegRoundDirection, 840 PegScope, 841 DiscretionMoveType, 842 DiscretionOffsetType,
        843 DiscretionLimitType, 844 DiscretionRoundDirection, 846 DiscretionScope, 847 TargetStrategy,
        848 TargetStrategyParameters, 849 ParticipationRate, 958 StrategyParameterName, 959 StrategyParameterType,
        960 StrategyParameterValue, 1082 SecondaryDisplayQty, 1085 DisplayLowQty, 1086 DisplayHighQty,
        1087 DisplayMinIncr, 1089 MatchIncrement, 1090 MaxPriceLevels, 1094 PegPriceType, 1096 PegSecurityIDSource,
        1097 PegSecurityID, 1098 PegSymbol, 1099 PegSecurityDesc, 1100 TriggerType, 1101 TriggerAction,
        1102 TriggerPrice, 1103 TriggerSymbol, 1104 TriggerSecurityID, 1105 TriggerSecurityIDSource,
        1106 TriggerSecurityDesc, 1107 TriggerPriceType, 1108 TriggerPriceTypeScope, 1109 TriggerPriceDirection,
        1110 TriggerNewPrice, 1111 TriggerOrderType, 1112 TriggerNewQty, 1113 TriggerTradingSessionID,
        1114 TriggerTradingSessionSubID
    ];
    // Other ways to state a price or a quantity.
    Rejected => [
        152 CashOrderQty, 192 OrderQty2, 218 Spread, 220 BenchmarkCurveCurrency, 221 BenchmarkCurveName,
        222 BenchmarkCurvePoint, 235 YieldType, 236 Yield, 468 RoundingDirection, 469 RoundingModulus, 516 OrderPercent,
        640 Price2, 662 BenchmarkPrice, 663 BenchmarkPriceType, 696 YieldRedemptionDate, 697 YieldRedemptionPrice,
        698 YieldRedemptionPriceType, 699 BenchmarkSecurityID, 701 YieldCalcDate, 761 BenchmarkSecurityIDSource
    ];
    // Allocations to other accounts, and special settlement or financing.
    Rejected => [
        64 SettlDate, 79 AllocAccount, 80 AllocQty, 120 SettlCurrency, 193 SettlDate2, 233 StipulationType,
        234 StipulationValue, 467 IndividualAllocID, 524 NestedPartyID, 525 NestedPartyIDSource, 538 NestedPartyRole,
        539 NoNestedPartyIDs, 545 NestedPartySubID, 661 AllocAcctIDSource, 736 AllocSettlCurrency, 788 TerminationType,
        804 NoNestedPartySubIDs, 805 NestedPartySubIDType, 898 MarginRatio, 913 AgreementDesc, 914 AgreementID,
        915 AgreementDate, 916 StartDate, 917 EndDate, 918 AgreementCurrency, 919 DeliveryType
    ];
    // Attributes that would select a different instrument from the symbol alone.
    Rejected => [
        65 SymbolSfx, 200 MaturityMonthYear, 201 PutOrCall, 202 StrikePrice, 205 MaturityDay, 206 OptAttribute,
        223 CouponRate, 224 CouponPaymentDate, 225 IssueDate, 226 RepurchaseTerm, 227 RepurchaseRate, 228 Factor,
        231 ContractMultiplier, 239 RepoCollateralSecurityType, 240 RedemptionDate, 255 CreditRating, 541 MaturityDate,
        543 InstrRegistry, 667 ContractSettlMonth, 668 DeliveryForm, 691 Pool, 762 SecuritySubType, 865 EventType,
        866 EventDate, 867 EventPx, 868 EventText, 869 PctAtRisk, 871 InstrAttribType, 872 InstrAttribValue,
        873 DatedDate, 874 InterestAccrualDate, 875 CPProgram, 876 CPRegType, 947 StrikeCurrency, 965 SecurityStatus,
        966 SettleOnOpenFlag, 967 StrikeMultiplier, 968 StrikeValue, 969 MinPriceIncrement, 970 PositionLimit,
        971 NTPositionLimit, 996 UnitOfMeasure, 997 TimeUnit, 1019 InstrumentPartyID, 1049 InstrmtAssignmentMethod,
        1050 InstrumentPartyIDSource, 1051 InstrumentPartyRole, 1052 NoInstrumentPartySubIDs, 1053 InstrumentPartySubID,
        1054 InstrumentPartySubIDType, 1079 MaturityTime, 1145 EventTime, 1146 MinPriceIncrementAmount,
        1147 UnitOfMeasureQty, 1151 SecurityGroup, 1184 SecurityXMLLen, 1185 SecurityXML, 1186 SecurityXMLSchema,
        1191 PriceUnitOfMeasure, 1192 PriceUnitOfMeasureQty, 1193 SettlMethod, 1194 ExerciseStyle, 1195 OptPayoutAmount,
        1196 PriceQuoteMethod, 1197 ValuationMethod, 1198 ListMethod, 1199 CapPrice, 1200 FloorPrice,
        1227 ProductComplex, 1242 FlexProductEligibilityIndicator, 1244 FlexibleIndicator, 1435 ContractMultiplierUnit,
        1439 FlowScheduleType, 1449 RestructuringType, 1450 Seniority, 1451 NotionalPercentageOutstanding,
        1452 OriginalNotionalPercentageOutstanding, 1457 AttachmentPoint, 1458 DetachmentPoint,
        1478 StrikePriceDeterminationMethod, 1479 StrikePriceBoundaryMethod, 1480 StrikePriceBoundaryPrecision,
        1481 UnderlyingPriceDeterminationMethod, 1482 OptPayoutType, 1484 ComplexEventType, 1485 ComplexOptPayoutAmount,
        1486 ComplexEventPrice, 1487 ComplexEventPriceBoundaryMethod, 1488 ComplexEventPriceBoundaryPrecision,
        1489 ComplexEventPriceTimeType, 1490 ComplexEventCondition, 1491 NoComplexEventDates,
        1492 ComplexEventStartDate, 1493 ComplexEventEndDate, 1494 NoComplexEventTimes, 1495 ComplexEventStartTime,
        1496 ComplexEventEndTime
    ];
    // Underlyings and legs.
    Rejected => [
        241 UnderlyingCouponPaymentDate, 242 UnderlyingIssueDate, 243 UnderlyingRepoCollateralSecurityType,
        244 UnderlyingRepurchaseTerm, 245 UnderlyingRepurchaseRate, 246 UnderlyingFactor, 247 UnderlyingRedemptionDate,
        248 LegCouponPaymentDate, 249 LegIssueDate, 250 LegRepoCollateralSecurityType, 251 LegRepurchaseTerm,
        252 LegRepurchaseRate, 253 LegFactor, 254 LegRedemptionDate, 256 UnderlyingCreditRating, 257 LegCreditRating,
        305 UnderlyingSecurityIDSource, 306 UnderlyingIssuer, 307 UnderlyingSecurityDesc,
        308 UnderlyingSecurityExchange, 309 UnderlyingSecurityID, 310 UnderlyingSecurityType, 311 UnderlyingSymbol,
        312 UnderlyingSymbolSfx, 313 UnderlyingMaturityMonthYear, 315 UnderlyingPutOrCall, 316 UnderlyingStrikePrice,
        317 UnderlyingOptAttribute, 318 UnderlyingCurrency, 362 EncodedUnderlyingIssuerLen, 363 EncodedUnderlyingIssuer,
        364 EncodedUnderlyingSecurityDescLen, 365 EncodedUnderlyingSecurityDesc, 435 UnderlyingCouponRate,
        436 UnderlyingContractMultiplier, 457 NoUnderlyingSecurityAltID, 458 UnderlyingSecurityAltID,
        459 UnderlyingSecurityAltIDSource, 462 UnderlyingProduct, 463 UnderlyingCFICode, 542 UnderlyingMaturityDate,
        556 LegCurrency, 566 LegPrice, 592 UnderlyingCountryOfIssue, 593 UnderlyingStateOrProvinceOfIssue,
        594 UnderlyingLocaleOfIssue, 595 UnderlyingInstrRegistry, 596 LegCountryOfIssue, 597 LegStateOrProvinceOfIssue,
        598 LegLocaleOfIssue, 599 LegInstrRegistry, 600 LegSymbol, 601 LegSymbolSfx, 602 LegSecurityID,
        603 LegSecurityIDSource, 604 NoLegSecurityAltID, 605 LegSecurityAltID, 606 LegSecurityAltIDSource,
        607 LegProduct, 608 LegCFICode, 609 LegSecurityType, 610 LegMaturityMonthYear, 611 LegMaturityDate,
        612 LegStrikePrice, 613 LegOptAttribute, 614 LegContractMultiplier, 615 LegCouponRate, 616 LegSecurityExchange,
        617 LegIssuer, 618 EncodedLegIssuerLen, 619 EncodedLegIssuer, 620 LegSecurityDesc,
        621 EncodedLegSecurityDescLen, 622 EncodedLegSecurityDesc, 623 LegRatioQty, 624 LegSide, 739 LegDatedDate,
        740 LegPool, 763 UnderlyingSecuritySubType, 764 LegSecuritySubType, 810 UnderlyingPx, 877 UnderlyingCPProgram,
        878 UnderlyingCPRegType, 879 UnderlyingQty, 882 UnderlyingDirtyPrice, 883 UnderlyingEndPrice,
        884 UnderlyingStartValue, 885 UnderlyingCurrentValue, 886 UnderlyingEndValue, 887 NoUnderlyingStips,
        888 UnderlyingStipType, 889 UnderlyingStipValue, 941 UnderlyingStrikeCurrency, 942 LegStrikeCurrency,
        955 LegContractSettlMonth, 956 LegInterestAccrualDate, 972 UnderlyingAllocationPercent,
        973 UnderlyingCashAmount, 974 UnderlyingCashType, 975 UnderlyingSettlementType, 998 UnderlyingUnitOfMeasure,
        999 LegUnitOfMeasure, 1000 UnderlyingTimeUnit, 1001 LegTimeUnit, 1017 LegOptionRatio, 1038 UnderlyingCapValue,
        1039 UnderlyingSettlMethod, 1044 UnderlyingAdjustedQuantity, 1045 UnderlyingFXRate, 1046 UnderlyingFXRateCalc,
        1058 NoUndlyInstrumentParties, 1059 UnderlyingInstrumentPartyID, 1060 UnderlyingInstrumentPartyIDSource,
        1061 UnderlyingInstrumentPartyRole, 1062 NoUndlyInstrumentPartySubIDs, 1063 UnderlyingInstrumentPartySubID,
        1064 UnderlyingInstrumentPartySubIDType, 1212 LegMaturityTime, 1213 UnderlyingMaturityTime,
        1224 LegUnitOfMeasureQty, 1358 LegPutOrCall, 1419 UnderlyingExerciseStyle, 1420 LegExerciseStyle,
        1421 LegPriceUnitOfMeasure, 1422 LegPriceUnitOfMeasureQty, 1423 UnderlyingUnitOfMeasureQty,
        1424 UnderlyingPriceUnitOfMeasure, 1425 UnderlyingPriceUnitOfMeasureQty, 1436 LegContractMultiplierUnit,
        1437 UnderlyingContractMultiplierUnit, 1440 LegFlowScheduleType, 1441 UnderlyingFlowScheduleType,
        1453 UnderlyingRestructuringType, 1454 UnderlyingSeniority, 1455 UnderlyingNotionalPercentageOutstanding,
        1456 UnderlyingOriginalNotionalPercentageOutstanding, 1459 UnderlyingAttachmentPoint,
        1460 UnderlyingDetachmentPoint
    ];
    // Conditions, filters and references that the venue cannot evaluate.
    Rejected => [
        23 IOIID, 117 QuoteID, 625 TradingSessionSubID, 1080 RefOrderID, 1081 RefOrderIDSource,
        1300 MarketSegmentID, 1301 MarketID, 1462 TargetPartyID, 1463 TargetPartyIDSource, 1464 TargetPartyRole,
        1465 SecurityListID, 1470 SecurityListType, 1471 SecurityListTypeSource
    ];
}
