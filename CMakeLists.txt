# Builds `seriatim._native`: Aeron's C driver and client, our Rust cores, and the cffi extension that holds both.
cmake_minimum_required(VERSION 3.30)
project(seriatim LANGUAGES C)

find_package(Python 3.11 REQUIRED COMPONENTS Interpreter Development.SABIModule)
find_program(CARGO cargo REQUIRED)

# The profiles are those of Cargo.toml; pyproject.toml selects one.
if (SERIATIM_PROFILE STREQUAL "quick")
    set(CMAKE_C_FLAGS_RELEASE "-O1 -DNDEBUG")
    set_source_files_properties(${CMAKE_BINARY_DIR}/_native.c PROPERTIES COMPILE_OPTIONS -O0)
    # As in tests/cargo.py. The build backend sets CC, and Cargo compiles ring and its dependents again if it changes.
    set(CARGO ${CMAKE_COMMAND} -E env --unset=CC ${CARGO})
elseif (NOT SERIATIM_PROFILE STREQUAL "release")
    message(FATAL_ERROR "SERIATIM_PROFILE is '${SERIATIM_PROFILE}'; set it to quick or release")
endif ()

set(CARGO_TARGET ${CMAKE_SOURCE_DIR}/target) # Cargo's default, so that `cargo test` reuses what is compiled here
if (SERIATIM_SANITIZE) # set by tests/sanitizers.py, which passes Rust's flags in the environment
    set(CARGO_TARGET $ENV{CARGO_TARGET_DIR})
    add_compile_options(-g -fno-omit-frame-pointer -fsanitize=address,undefined)
    # Beside AddressSanitizer's runtime, GCC's shared libubsan ignores `log_path`.
    add_link_options(-fsanitize=address,undefined -static-libubsan)
endif ()

# --- Aeron, from the crate that carries its sources; cargo checks the checksum -------------------------------------
execute_process(
    COMMAND ${Python_EXECUTABLE} ${CMAKE_SOURCE_DIR}/native/aeron_source.py
    OUTPUT_VARIABLE AERON_SOURCE OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)

foreach (option AERON_TESTS AERON_UNIT_TESTS AERON_SYSTEM_TESTS AERON_BUILD_SAMPLES AERON_BUILD_DOCUMENTATION
         AERON_INSTALL_TARGETS BUILD_AERON_ARCHIVE_API)
    set(${option} OFF CACHE BOOL "" FORCE)
endforeach ()
# A wheel must not need libuuid or libbsd at run time.
set(LIBUUID_EXISTS LIBUUID_EXISTS-NOTFOUND CACHE FILEPATH "" FORCE)
set(LIBBSD_EXISTS LIBBSD_EXISTS-NOTFOUND CACHE FILEPATH "" FORCE)
set(UUID_H_EXISTS 0 CACHE INTERNAL "")
set(UUID_GENERATE_PROTOTYPE_EXISTS 0 CACHE INTERNAL "")
# Nor a newer glibc than 2.34: `arc4random` came with 2.36. Aeron then reads /dev/urandom.
set(ARC4RANDOM_PROTOTYPE_EXISTS 0 CACHE INTERNAL "")
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
enable_language(CXX)
add_subdirectory(${AERON_SOURCE} aeron EXCLUDE_FROM_ALL SYSTEM)
# Our additions to the driver use Aeron's internal structs, so they are compiled with its definitions.
file(GLOB ADDITIONS CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/aeron/io/c/*.c)
target_sources(aeron_driver_static PRIVATE ${ADDITIONS})
set(REDIRECTS ${CMAKE_SOURCE_DIR}/aeron/io/c/redirects.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${REDIRECTS})
file(STRINGS ${REDIRECTS} redirects REGEX "^[a-z]")
foreach (redirect ${redirects})
    separate_arguments(redirect)
    list(POP_FRONT redirect file macro)
    set(source SOURCE ${AERON_SOURCE}/aeron-driver/src/main/c/${file} TARGET_DIRECTORY aeron_driver_static)
    set_property(${source} APPEND PROPERTY COMPILE_DEFINITIONS ${macro})
    if (macro MATCHES "^memset=") # a fortified memset is inline, and would keep its own body under the new name
        set_property(${source} APPEND PROPERTY COMPILE_OPTIONS -Wp,-U_FORTIFY_SOURCE)
    endif ()
endforeach ()
add_custom_target(check_redirects
    COMMAND sh ${CMAKE_SOURCE_DIR}/aeron/io/c/check_redirects.sh $<TARGET_FILE:aeron_driver_static> VERBATIM)

# --- The Rust cores -------------------------------------------------------------------------------------------------
cmake_path(APPEND CARGO_TARGET $ENV{CARGO_BUILD_TARGET} ${SERIATIM_PROFILE} libseriatim_native.a
    OUTPUT_VARIABLE RUST_LIBRARY)
add_custom_target(rust_cores
    COMMAND ${CARGO} build --profile ${SERIATIM_PROFILE} --locked --package seriatim-native
            --manifest-path ${CMAKE_SOURCE_DIR}/Cargo.toml --target-dir ${CARGO_TARGET}
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} BYPRODUCTS ${RUST_LIBRARY} USES_TERMINAL VERBATIM)

# --- The extension --------------------------------------------------------------------------------------------------
set(AERON_CDEF ${CMAKE_SOURCE_DIR}/aeron/aeron_cdef.h)
set(HEADERS ${CMAKE_SOURCE_DIR}/native/include/seriatim)
file(GLOB HEADER_FILES CONFIGURE_DEPENDS ${HEADERS}/*.h)
add_custom_command(
    OUTPUT _native.c
    COMMAND ${Python_EXECUTABLE} ${CMAKE_SOURCE_DIR}/native/build_cffi.py ${CMAKE_BINARY_DIR}/_native.c ${AERON_CDEF} ${HEADERS}
    DEPENDS ${CMAKE_SOURCE_DIR}/native/build_cffi.py ${AERON_CDEF} ${HEADER_FILES} VERBATIM)
Python_add_library(_native MODULE USE_SABI 3.11 WITH_SOABI ${CMAKE_BINARY_DIR}/_native.c native/init.c)
add_dependencies(_native rust_cores check_redirects)
target_include_directories(_native PRIVATE ${CMAKE_SOURCE_DIR}/native/include)
target_link_libraries(_native PRIVATE ${RUST_LIBRARY} aeron_driver_static m)
target_link_options(_native PRIVATE -Wl,--exclude-libs,ALL -Wl,--gc-sections)
set_property(TARGET _native APPEND PROPERTY LINK_DEPENDS ${RUST_LIBRARY})
install(TARGETS _native DESTINATION seriatim)

if (EXISTS ${CMAKE_SOURCE_DIR}/.git) # an unpacked source distribution may lie in another project's repository
    execute_process(COMMAND git rev-parse --short HEAD WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
        OUTPUT_VARIABLE COMMIT OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif ()
file(CONFIGURE OUTPUT _build.py CONTENT "PROFILE = \"${SERIATIM_PROFILE}\"\nCOMMIT = \"${COMMIT}\"\n")
install(FILES ${CMAKE_BINARY_DIR}/_build.py DESTINATION seriatim)

# --- The library that `seriatim drill power` preloads into a node ----------------------------------------------------
add_library(seriatim_recorder MODULE tools/drill/io_tracer.c)
target_compile_options(seriatim_recorder PRIVATE -Wall -Wextra)
target_link_libraries(seriatim_recorder PRIVATE ${CMAKE_DL_LIBS})
install(TARGETS seriatim_recorder DESTINATION seriatim)

# --- The licences of what is compiled in. cffi's generated code is under MIT-0, which asks for no notice -------------
execute_process(
    COMMAND sh ${CMAKE_SOURCE_DIR}/native/licenses.sh seriatim-native ${CMAKE_BINARY_DIR}/licenses
    COMMAND_ERROR_IS_FATAL ANY)
install(DIRECTORY ${CMAKE_BINARY_DIR}/licenses DESTINATION ${SKBUILD_METADATA_DIR})
