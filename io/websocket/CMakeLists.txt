# The WebSocket protocol, without sockets.
find_library(zlib_library NAMES libz.a z REQUIRED)
add_library(rubus_websocket STATIC deflate.cc frame_reader.cc frame_writer.cc upgrade.cc)
# Beast includes parts of Asio, which must be configured as in rubus_io.
target_compile_definitions(rubus_websocket PRIVATE
  BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_DISABLE_VISIBILITY BOOST_ASIO_DISABLE_FENCED_BLOCK)
target_link_libraries(rubus_websocket PUBLIC rubus_config PRIVATE Boost::headers ${zlib_library})
