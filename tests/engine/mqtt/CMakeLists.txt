rubus_engine_test(mqtt_connection_test unit codec_test.cc codec_prop.cc session_test.cc)
