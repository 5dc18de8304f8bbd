//! The native methods of `MediaDriver.java`.

use crate::jni::{Address, Bytes, Env, This};
use crate::wire::Reader;
use seriatim_client::MediaDriver;
use std::os::unix::ffi::OsStrExt;

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_MediaDriver_start(env: Env, _: This, dir: Bytes) -> Address<MediaDriver> {
    env.guarded(|| {
        let arguments = env.read(&dir);
        let mut arguments = Reader(&arguments);
        Ok(Address::new(MediaDriver::launch(arguments.flag().then(|| arguments.text().as_ref()))?))
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_MediaDriver_dir(env: Env, _: This, driver: Address<MediaDriver>) -> Bytes {
    env.guarded(|| Ok(env.array(driver.get().dir().as_os_str().as_bytes())))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_MediaDriver_stop(env: Env, _: This, driver: Address<MediaDriver>) {
    driver.free(env);
}
