//! Echoed fields and the precision of `TransactTime` (60) come from the log, whichever gateway sends a report.

use crate::firm::*;

#[test]
fn a_resent_report_keeps_its_time_precision_after_the_setting_has_changed() {
    for gateway in GATEWAYS {
        let mut firm = Firm::logged_on();
        let order = "11=a|1=FUND|38=9|40=2|44=1|54=1|55=OAK|60=20270115-08:00:00|526=b|528=A|453=1|448=X|452=3";
        let mut reports = firm.request("D", order);
        for has_microseconds in [true, true, false] {
            firm.profile.options.has_microseconds = has_microseconds;
            firm.reconnect(gateway);
            assert!(firm.request("A", RESUME)[0].keys().all(|tag| *tag < 20_000));
            reports.extend(firm.request("H", "11=a|54=1|55=OAK"));
        }
        assert_eq!(reports.iter().map(|report| report[&60].len()).collect::<Vec<_>>(), [21, 24, 24, 21]);
        firm.reconnect(gateway);
        firm.request("A", RESUME);
        let mut resent = firm.request("2", "7=1|16=0");
        resent.retain(|message| message[&35] == "8");
        assert_eq!(values(&resent, 60), values(&reports, 60));
        for report in reports.iter().chain(&resent) {
            assert_eq!([1, 448, 526, 528].map(|tag| report[&tag].as_str()), ["FUND", "X", "b", "A"]);
        }
        (0..=firm.node.last_event()).for_each(|last| firm.node.check_checkpoint(last, firm.profile.version));
    }
}
