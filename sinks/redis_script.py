"""Runs a transaction as a script that checks the streams itself.

WATCH also aborts a transaction if a reader deletes an entry, so a reader that keeps deleting entries would stall the
sink. The script depends only on each stream's last id. It is the fallback because it is slower and needs EVAL.
"""

import json
from collections.abc import Mapping
from typing import Any

SCRIPT = """
local function last_id(stream)
    if redis.call('EXISTS', stream) == 0 then return '0-0' end
    local info = redis.call('XINFO', 'STREAM', stream)
    for i = 1, #info, 2 do
        if info[i] == 'last-generated-id' then return info[i + 1] end
    end
end
for stream, id in pairs(cjson.decode(ARGV[1])) do
    if last_id(stream) ~= id then return 0 end
end
for _, command in ipairs(cjson.decode(ARGV[2])) do redis.call(unpack(command)) end
return 1
"""


def execute_as_script(pipe: Any, last_ids: Mapping[str, tuple[int, int]]) -> bool:
    """Execute the queued commands if the streams still have these last ids. Return False if they do not.

    Lua limits a command to 8,000 arguments. Raises RedisError.
    """
    commands = [
        [argument.decode() if isinstance(argument, bytes) else str(argument) for argument in arguments]
        for arguments, _ in pipe.command_stack
    ]
    keys = {key for name, *arguments in commands for key in (arguments if name == "UNLINK" else arguments[:1])}
    expected = {stream: f"{first}-{second}" for stream, (first, second) in last_ids.items()}
    pipe.command_stack.clear()
    pipe.eval(SCRIPT, len(keys), *keys, json.dumps(expected), json.dumps(commands))
    return pipe.execute() == [1]
