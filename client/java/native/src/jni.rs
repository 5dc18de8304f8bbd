//! The few functions of the JVM that the binding needs, and the boundary that no panic crosses.

use crate::failure::Failure;
use crate::wire::Writer;
use jni_sys::{JNIEnv, jbyteArray, jclass, jlong, jmethodID, jobject, jsize, jvalue};
use seriatim_client::Error;
use std::ffi::CStr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::ptr::null_mut;

/// Calls a function of the JNI table.
macro_rules! jni {
    ($env:expr, $name:ident $(, $argument:expr)*) => {
        (**$env.0).$name.expect("the table is complete")($env.0 $(, $argument)*)
    };
}

/// The JVM's interface for the current native call.
#[derive(Clone, Copy)]
#[repr(transparent)]
pub struct Env(*mut JNIEnv);

/// A `byte[]`, or null.
#[repr(transparent)]
pub struct Bytes(jbyteArray);

/// A direct `ByteBuffer`.
#[repr(transparent)]
pub struct Buffer(jobject);

/// The receiver of a native method.
#[repr(transparent)]
pub struct This(jobject);

/// The address of a boxed `T`, which a Java object holds as a `long`.
#[repr(transparent)]
pub struct Address<T>(jlong, std::marker::PhantomData<T>);

impl Default for Bytes {
    fn default() -> Self {
        Self(null_mut())
    }
}

impl<T> Default for Address<T> {
    fn default() -> Self {
        Self(0, std::marker::PhantomData)
    }
}

impl<T: Send + Sync> Address<T> {
    pub fn new(value: T) -> Self {
        Self(Box::into_raw(Box::new(value)).expose_provenance() as jlong, std::marker::PhantomData)
    }

    #[inline]
    pub fn get(&self) -> &T {
        // SAFETY: only the JVM passes addresses in, and it passes those of `new` that are not freed.
        unsafe { &*std::ptr::with_exposed_provenance(self.0 as usize) }
    }

    pub fn free(self, env: Env) {
        env.guarded(|| {
            // SAFETY: as in `get`, and Java frees an address once, after its last use.
            drop(unsafe { Box::<T>::from_raw(std::ptr::with_exposed_provenance_mut(self.0 as usize)) });
            Ok(())
        });
    }
}

impl Env {
    /// Runs the body of a native method. An error or a panic becomes a Java exception.
    #[inline]
    pub fn guarded<T: Default>(self, body: impl FnOnce() -> Result<T, Failure>) -> T {
        let failure = match catch_unwind(AssertUnwindSafe(body)) {
            Ok(Ok(value)) => return value,
            Ok(Err(failure)) => failure,
            Err(panic) => {
                let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref().copied());
                Error::System(format!("the client has a fault; report it: {}", text.unwrap_or("a panic"))).into()
            }
        };
        self.throw(&failure);
        T::default()
    }

    /// Copies an array, which must not be null.
    pub fn read(self, array: &Bytes) -> Vec<u8> {
        assert!(!array.0.is_null());
        // SAFETY: the reference is a live `byte[]`, and the vector has its length.
        unsafe {
            let length = jni!(self, GetArrayLength, array.0);
            let mut bytes = vec![0_u8; length as usize];
            jni!(self, GetByteArrayRegion, array.0, 0, length, bytes.as_mut_ptr().cast());
            bytes
        }
    }

    /// Creates an array. If the heap is full, it is null and an `OutOfMemoryError` is pending.
    pub fn array(self, bytes: &[u8]) -> Bytes {
        let length = jsize::try_from(bytes.len()).expect("a result is below 2 GiB");
        // SAFETY: the new array has the slice's length.
        unsafe {
            let array = jni!(self, NewByteArray, length);
            if !array.is_null() {
                jni!(self, SetByteArrayRegion, array, 0, length, bytes.as_ptr().cast());
            }
            Bytes(array)
        }
    }

    /// Returns the rows of a direct buffer.
    ///
    /// # Safety
    /// Every bit pattern is a valid `T`. Java's classes allow one thread at a time to use a buffer.
    #[inline]
    pub unsafe fn rows<T>(self, buffer: &mut Buffer) -> &mut [T] {
        // SAFETY: the reference keeps the memory alive, and the JVM reports its extent.
        unsafe {
            let start = jni!(self, GetDirectBufferAddress, buffer.0).cast::<T>();
            assert!(!start.is_null() && start.is_aligned());
            let capacity = jni!(self, GetDirectBufferCapacity, buffer.0) as usize;
            std::slice::from_raw_parts_mut(start, capacity / size_of::<T>())
        }
    }

    /// Fails if the thread was interrupted, and clears its flag.
    pub fn check_interrupt(self) -> Result<(), Failure> {
        let Some((class, method)) = self.static_method(c"java/lang/Thread", c"interrupted", c"()Z") else {
            return Err(Failure::interrupted()); // the pending exception prevails
        };
        // SAFETY: the method takes no arguments, and returns a boolean.
        let is_interrupted = unsafe {
            let flag = jni!(self, CallStaticBooleanMethodA, class, method, std::ptr::null());
            let has_thrown = jni!(self, ExceptionCheck);
            jni!(self, DeleteLocalRef, class);
            flag != 0 || has_thrown != 0
        };
        if is_interrupted { Err(Failure::interrupted()) } else { Ok(()) }
    }

    /// Throws a failure, unless an exception is pending.
    #[cold]
    fn throw(self, failure: &Failure) {
        // SAFETY: this function may be called in any state.
        if unsafe { jni!(self, ExceptionCheck) } != 0 {
            return;
        }
        let mut encoded = Writer::default();
        failure.write(&mut encoded);
        let array = self.array(&encoded.0);
        if !array.0.is_null()
            && let Some((class, method)) = self.static_method(c"seriatim/client/Failures", c"raise", c"([B)V")
        {
            // SAFETY: the method takes one `byte[]`. Its exception stays pending.
            unsafe { jni!(self, CallStaticVoidMethodA, class, method, &jvalue { l: array.0 }) };
        }
    }

    /// Finds a method. Returns `None` with an exception pending.
    fn static_method(self, class: &CStr, name: &CStr, signature: &CStr) -> Option<(jclass, jmethodID)> {
        // SAFETY: the names are NUL-terminated, and no exception is pending.
        unsafe {
            let class = Some(jni!(self, FindClass, class.as_ptr())).filter(|class| !class.is_null())?;
            let method = jni!(self, GetStaticMethodID, class, name.as_ptr(), signature.as_ptr());
            (!method.is_null()).then_some((class, method))
        }
    }
}
