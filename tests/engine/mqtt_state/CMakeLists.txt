rubus_engine_test(mqtt_state_test unit limits_test.cc refused_connect_test.cc session_table_test.cc
  sessions_test.cc stream_order_test.cc)
