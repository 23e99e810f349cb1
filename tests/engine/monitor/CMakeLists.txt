# The monitoring documents, on an engine driven by hand.
rubus_engine_test(monitor_test unit
  ../text/base64_text_test.cc
  ../text/go_text_test.cc connz_test.cc documents_test.cc healthz_test.cc jsz_test.cc
  long_documents_test.cc metrics_test.cc monitor_stage.cc query_test.cc shards_test.cc
  sliced_pages_test.cc)
rubus_engine_test(monitor_prop prop
  ../text/go_fraction_prop.cc monitor_prop.cc monitor_stage.cc)
