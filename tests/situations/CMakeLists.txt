# Situations in which two features meet, on Rubus and on nats-server (the control).
find_program(RUBUS_NATS_SERVER nats-server
             HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)

foreach(name links settings)
  set(command python3 ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py --servers)
  if(TARGET rubus)
    add_test(NAME situations_${name} COMMAND ${command} $<TARGET_FILE:rubus>)
    set_tests_properties(situations_${name} PROPERTIES LABELS cluster TIMEOUT 240)
  endif()
  if(RUBUS_NATS_SERVER)
    add_test(NAME control_situations_${name} COMMAND ${command} ${RUBUS_NATS_SERVER})
    set_tests_properties(control_situations_${name} PROPERTIES LABELS control TIMEOUT 240)
  endif()
endforeach()
