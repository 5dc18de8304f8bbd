//! Publishes a message over UDP through a media driver of its own, and prints that driver's directory.
//!
//! own_driver INGRESS KEY_FILE

use seriatim_client::{Client, Config, MediaDriver};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let (driver, mut arguments) = (MediaDriver::launch(None)?, std::env::args().skip(1));
    let (ingress, key_file) = (arguments.next(), arguments.next().map(Into::into));
    let client =
        Client::connect(&Config { aeron_dir: Some(driver.dir().into()), ingress, key_file, ..Config::default() })?;
    client.publish("own driver", b"from Rust", None)?;
    println!("{}", driver.dir().display());
    Ok(client.close()?)
}
