# The native extension; aeron/aeron_cdef.h and native/include/seriatim/ declare its contents.

from typing import Any

ffi: Any
lib: Any
