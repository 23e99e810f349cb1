#include "io/shard/callout_jobs.h"

#include "engine/auth/callout_claims.h"
#include "io/jwt/verified_jwt.h"

namespace rubus::io {

JobDone sign_callout_request(const ServerSecrets& secrets, const Job& job) {
  const std::string user_key = ServerSecrets::random_user_key();
  const std::string token = secrets.sign_jwt(finish_callout_request(job.secret, user_key));
  const std::optional<std::string> payload =
      job.hash.empty() ? token : secrets.seal(token, job.hash);
  if (!payload.has_value()) {
    return {job.ticket, false, "the service's xkey is not usable"};
  }
  return {job.ticket, true, user_key + " " + *payload};
}

JobDone verify_callout_response(const ServerSecrets& secrets, const Job& job) {
  std::optional<std::string> token =
      job.hash.empty() ? job.secret : secrets.open(job.secret, job.hash);
  if (!token.has_value()) {
    return {job.ticket, false, "the response cannot be decrypted"};
  }
  std::string error;
  const std::optional<CalloutResponse> response = decode_callout_response(*token, error);
  if (!response.has_value()) {
    return {job.ticket, false, "the response is malformed: " + error};
  }
  if (!verify_ed25519(response->envelope.signature_check) ||
      (response->user.has_value() && !verify_ed25519(response->user->signature_check))) {
    return {job.ticket, false, "the response has an invalid signature"};
  }
  return {job.ticket, true, *std::move(token)};
}

}  // namespace rubus::io
