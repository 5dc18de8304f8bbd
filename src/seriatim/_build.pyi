# CMakeLists.txt writes this module.

PROFILE: str  # the Cargo profile of the native code: "release" or "quick"
