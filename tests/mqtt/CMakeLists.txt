# MQTT from the outside. Mosquitto is the control for the conformance and client suites.
set(mqtt_tools $ENV{HOME}/.cache/rubus/mqtt)
if(DEFINED ENV{RUBUS_TOOLS})
  set(mqtt_tools $ENV{RUBUS_TOOLS}/mqtt)
endif()

add_test(NAME mqtt_setup COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/setup.sh)
set_tests_properties(mqtt_setup PROPERTIES FIXTURES_SETUP mqtt_tools LABELS mqtt TIMEOUT 1500)
add_test(NAME mqtt_statements COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/statements_test.py)
set_tests_properties(mqtt_statements PROPERTIES LABELS mqtt TIMEOUT 60)

function(add_mqtt_test name label server)
  add_test(NAME ${name} COMMAND ${mqtt_tools}/venv/bin/python ${ARGN} --server ${server}
           WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES
    LABELS ${label} TIMEOUT 600 FIXTURES_REQUIRED mqtt_tools)
endfunction()

add_mqtt_test(control_mqtt_conformance control ${mqtt_tools}/mosquitto run.py conformance)
add_mqtt_test(control_mqtt_clients control ${mqtt_tools}/mosquitto run.py clients)
if(TARGET rubus)
  set(server $<TARGET_FILE:rubus>)
  add_mqtt_test(mqtt_conformance mqtt ${server} run.py conformance)
  add_mqtt_test(mqtt_conformance_cluster mqtt ${server} run.py conformance --nodes 3)
  add_mqtt_test(mqtt_conformance_websocket mqtt ${server} run.py conformance --websocket --shards 2)
  add_mqtt_test(mqtt_system mqtt ${server} run.py system)
  add_mqtt_test(mqtt_clients mqtt ${server} run.py clients)
  add_mqtt_test(mqtt_clients_cluster mqtt ${server} run.py clients --nodes 3)
  add_mqtt_test(mqtt_bench_smoke mqtt ${server} ../../bench/run.py mqtt
                --parts sessions --sessions 200)
endif()
