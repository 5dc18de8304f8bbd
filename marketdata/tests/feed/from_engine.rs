//! A builder that starts on an engine's state continues like one that has seen every event.

use crate::sessions::scenario;
use crate::venue::PublishingEngine;
use marketdata::{Builder, Message};
use proptest::prelude::*;

/// Returns the messages for the last frame, except statistics: the engine keeps only the last price.
fn messages(builder: &mut Builder, venue: &PublishingEngine) -> Vec<Message> {
    let messages = builder.on_frame(venue.seq, venue.now_ns, venue.events()).expect("the events are consistent");
    messages.iter().map(|(_, message)| *message).filter(|message| !matches!(message, Message::Statistics(_))).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn a_builder_started_at_any_frame_publishes_the_same_messages(steps in scenario(300), every in 1u64..40) {
        let (mut venue, mut whole, mut late) = (PublishingEngine::new(), Builder::default(), Builder::default());
        let mut seq = 0;
        for step in &steps {
            step.perform(&mut venue, |venue| {
                if std::mem::replace(&mut seq, venue.seq) == venue.seq {
                    return;
                }
                assert_eq!(messages(&mut late, venue), messages(&mut whole, venue), "seq {seq}");
                if seq % every == 0 {
                    late = Builder::from_engine(&venue.engine, seq, venue.now_ns).expect("the engine is consistent");
                    venue.assert_matches(late.book());
                }
                for listing in whole.book().listings() {
                    let other = late.book().listing(listing.instrument).expect("it is listed");
                    assert_eq!((other.phase, other.statistics.last), (listing.phase, listing.statistics.last));
                }
            });
        }
    }
}
