// The entries that libFuzzer calls, and what the address sanitizer is to leave out.
//
// The program's name selects the target. Limits count CPU time, which libFuzzer's own do not, so
// that a run at idle priority tries as many inputs as any other and has no false timeouts.
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>

#include "fuzz/target.h"

namespace {

constexpr std::time_t input_seconds_max = 10;

rubus::fuzz::Target selected_target = nullptr;
timer_t input_timer;

timer_t make_cpu_timer(int signal) {
  sigevent event{};
  event.sigev_notify = SIGEV_SIGNAL;
  event.sigev_signo = signal;
  timer_t timer{};
  rubus::fuzz::law(timer_create(CLOCK_PROCESS_CPUTIME_ID, &event, &timer) == 0, "a timer is made");
  return timer;
}

void arm_timer(timer_t timer, std::time_t seconds) {
  const itimerspec when{{0, 0}, {seconds, 0}};
  timer_settime(timer, 0, &when, nullptr);
}

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* /*count*/, char*** arguments) {
  const std::string_view path = (*arguments)[0];
  selected_target = rubus::fuzz::find_target(path.substr(path.rfind('/') + 1));
  if (selected_target == nullptr) {
    std::fputs("start this program through one of the links NAME_fuzz beside it\n", stderr);
    std::exit(2);
  }
  // On SIGABRT libFuzzer saves the input. On SIGUSR1 it finishes the corpus and exits normally.
  input_timer = make_cpu_timer(SIGABRT);
  if (const char* seconds = std::getenv("RUBUS_FUZZ_SECONDS")) {
    arm_timer(make_cpu_timer(SIGUSR1), std::strtol(seconds, nullptr, 10));
  }
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  arm_timer(input_timer, input_seconds_max);
  selected_target({reinterpret_cast<const char*>(bytes), size});
  arm_timer(input_timer, 0);
  return 0;
}

// Abseil's headers close the free places of a hash table; its packaged library, which is built
// without the sanitizer, never opens them again (Debian 13).
extern "C" const char* __asan_default_options();
extern "C" const char* __asan_default_options() { return "allow_user_poisoning=0"; }
