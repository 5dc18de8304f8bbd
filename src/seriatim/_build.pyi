# CMakeLists.txt writes this module.

PROFILE: str  # the Cargo profile of the native code: "release" or "quick"
COMMIT: str  # the abbreviated commit at build time; empty if unknown
