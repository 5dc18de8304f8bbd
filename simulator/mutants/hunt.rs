//! Finds the first seed that detects a mutant: `hunt NUMBER SEEDS STEPS NODES REAL_CLIENTS`.

use simulator::run::run;
use simulator::world::WorldConfig;
use std::panic::catch_unwind;
use std::sync::atomic::Ordering;

fn main() {
    let arguments: Vec<u64> = std::env::args().skip(1).map(|word| word.parse().expect("a number")).collect();
    let [number, seeds, steps, nodes, real_clients] = arguments[..] else {
        panic!("hunt NUMBER SEEDS STEPS NODES REAL_CLIENTS")
    };
    std::panic::set_hook(Box::new(|_| {}));
    for plant in [engine::plant, sequencer::plant, journal::plant, cluster::plant, client::plant] {
        plant(number as u32);
    }
    for seed in 0..seeds {
        let config = WorldConfig { real_clients: real_clients != 0, ..WorldConfig::standard(nodes as usize, seed) };
        let broken = match catch_unwind(|| run(config, steps).1) {
            Ok(violation) => violation.map(|violation| violation.what),
            Err(_) => Some("a core panicked".into()),
        };
        if let Some(what) = broken {
            engine::invariant::ARE_CHECKED.store(true, Ordering::Relaxed);
            let panic = catch_unwind(|| run(config, steps).1).err().and_then(|it| it.downcast::<String>().ok());
            let invariant = panic.and_then(|text| Some(format!("{:?}", text.strip_prefix("invariant violated: ")?)));
            let invariant = invariant.as_deref().unwrap_or("null");
            return println!("{{\"seeds\": {}, \"what\": {what:?}, \"invariant\": {invariant}}}", seed + 1);
        }
    }
    println!("{{\"seeds\": null, \"what\": \"\", \"invariant\": null}}");
}
