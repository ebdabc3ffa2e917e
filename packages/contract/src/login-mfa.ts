import type { Secret } from './secret.ts';

/** The second factors that a login still needs (Vault's `mfa_requirement`). */
export interface MfaRequirement {
  /** Identifies the login to `sys/mfa/validate`. */
  readonly requestId: string;
  /** One element for each enforcement. The client must satisfy all of them, each with any one of its methods. */
  readonly constraints: readonly {
    readonly name: string;
    readonly methods: readonly { readonly id: string; readonly name: string }[];
  }[];
}

/** The passcodes of a request, by the ID or name of their MFA method. */
export type MfaPasscodes = ReadonlyMap<string, Secret>;

/** The second phase of a login: the passcodes, and the origin of the first phase. */
export interface MfaValidation {
  readonly pendingLoginId: string;
  readonly entityId: string;
  /** ID of the auth mount. */
  readonly mountId: string;
  /** Path and client address of the login request. */
  readonly path: string;
  readonly address: string;
  readonly passcodes: MfaPasscodes;
}
