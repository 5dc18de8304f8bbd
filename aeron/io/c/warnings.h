/* Prefixes of the entries in a driver's error log that reach users: src/seriatim/_transport/driver_warnings.py. */

#define WARNING_PREFIX "network: "
#define MTU_WARNING WARNING_PREFIX "the path's MTU seems too small"
