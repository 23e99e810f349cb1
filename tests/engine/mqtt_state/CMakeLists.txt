rubus_engine_test(mqtt_state_test unit connect_test.cc limits_test.cc session_table_test.cc
  sessions_test.cc stream_order_test.cc)
