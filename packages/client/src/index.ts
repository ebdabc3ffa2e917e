export type * from './api.generated.ts';
export { type AuthenticatedClient, createAuthenticatedClient, type LoginConfig } from './authenticated-client.ts';
export { type AwsLoginFields, type AwsLoginOptions, type AwsSigningClient, signAwsLogin } from './aws-login.ts';
export type * from './client.ts';
export { EpochTracker } from './epoch-tracker.ts';
export { type GrpcClient, openClient } from './grpc-client.ts';
export { type HttpClient, type HttpClientOptions, openHttpClient } from './http-client.ts';
export { completeMfaLogin, type MfaChallenge, type PasscodeProvider } from './login-mfa.ts';
export { RequestError, requireApplied } from './request-error.ts';
export type { DatabaseCredentials, DatabasePool } from './rotation/leased-pool.ts';
export {
  manageCertificate,
  type ManagedCertificate,
  type ManagedCertificateOptions,
  type TlsOptions,
} from './rotation/managed-certificate.ts';
export { type ManagedPool, type ManagedPoolOptions, managePool } from './rotation/managed-pool.ts';
export { type ManagedSvidOptions, manageSvid } from './rotation/managed-svid.ts';
export type { BackgroundError, BackgroundOptions } from './rotation/refresh-loop.ts';
export { type WatchedSecret, type WatchedSecretOptions, watchSecret } from './rotation/watched-secret.ts';
export { withNamespace } from './with-namespace.ts';
