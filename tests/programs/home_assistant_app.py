"""Home Assistant's core with its MQTT integration. Usage: home_assistant_app.py CONFIG_DIR PORT

Prints the state of all sensors as one line whenever one changes.
"""

import asyncio
import json
import logging
import pathlib
import sys

from homeassistant import bootstrap, config_entries, core, loader
from homeassistant.auth import auth_manager_from_config
from homeassistant.setup import async_setup_component


async def run(folder, port):
    hass = core.HomeAssistant(folder)
    hass.config.skip_pip = True
    loader.async_setup(hass)
    hass.config_entries = config_entries.ConfigEntries(hass, {})
    await bootstrap.async_load_base_functionality(hass)
    hass.auth = await auth_manager_from_config(hass, [], [])
    assert await async_setup_component(hass, "homeassistant", {})

    @core.callback
    def report(_event):
        print("states", json.dumps({each.object_id: each.state
                                    for each in hass.states.async_all("sensor")}), flush=True)
    hass.bus.async_listen("state_changed", report)
    await hass.config_entries.async_add(config_entries.ConfigEntry(
        domain="mqtt", title="Rubus", source="user", version=2, minor_version=1, unique_id=None,
        data={"broker": "127.0.0.1", "port": port, "protocol": "5"}, options={},
        discovery_keys={}, subentries_data=None))
    await hass.async_run()


logging.basicConfig(level=logging.WARNING)
pathlib.Path(sys.argv[1], "configuration.yaml").touch()
asyncio.run(run(sys.argv[1], int(sys.argv[2])))
