# The WebSocket protocol, without sockets.
find_library(zlib_library NAMES libz.a z REQUIRED)
add_library(rubus_websocket STATIC deflate.cc frame_reader.cc frame_writer.cc upgrade.cc)
# Beast includes parts of Asio, which must be configured as in rubus_io.
target_compile_definitions(rubus_websocket PRIVATE
  $<TARGET_PROPERTY:rubus_io,INTERFACE_COMPILE_DEFINITIONS>)
target_link_libraries(rubus_websocket PUBLIC rubus_config PRIVATE Boost::headers ${zlib_library})
