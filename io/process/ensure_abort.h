// What happens between a broken ensure() and abort(): the sentence goes to standard error, and the
// hook lets the flight recorder flush. Not to the log: its lock may be held by whoever breaks off.
// One hook per thread, since each shard has a recorder of its own; it may not allocate.
#pragma once

namespace rubus::io {

using AbortHook = void (*)(void* argument, const char* sentence);

// Inline, so that a program can link the shell with another ensure_failed(), as simulations do.
inline thread_local AbortHook abort_hook = nullptr;
inline thread_local void* abort_hook_argument = nullptr;

inline void set_abort_hook(AbortHook hook, void* argument) {
  abort_hook = hook;
  abort_hook_argument = argument;
}

}  // namespace rubus::io
