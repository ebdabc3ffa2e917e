import type { JsonObject } from './base/json.ts';
import type { TokenSettings } from './token-settings.ts';
import type { Link } from './provenance.generated.ts';

/** The result of a successful login. */
export interface LoginGrant {
  /** The client's permanent name in this auth method, used to find its entity. Undefined if it has none. */
  readonly alias:
    | {
        readonly name: string;
        readonly metadata: { readonly [key: string]: string };
        /** Aliases are found ignoring case. If true, the login fails instead of using an alias that differs in case. */
        readonly isCaseSensitive?: boolean;
        /** True if the name changes whenever the client renews its credential, as a fingerprint does. */
        readonly isEphemeral?: boolean;
        /** The log time of the token's link to this name. The server sets it; see `findEarliestLinkTimeMs`. */
        readonly linkTimeMs?: number;
      }
    | undefined;
  /** The accessor of the presented AppRole secret ID, if it can be used again. The access inventory records it. */
  readonly credentialAccessor?: string | undefined;
  /** The verified claims of a presented JWT. The server checks the event of a service's job in them. */
  readonly claims?: JsonObject;
  /** The client's group names, according to this auth method. */
  readonly groups: readonly string[];
  /**
   * Allows logging in from an address outside `tokenSettings.boundCidrs`.
   * The issued token can still be used only from within those CIDR blocks.
   */
  readonly allowsAnyLoginAddress?: boolean;
  readonly displayName: string;
  /** Metadata that appears in token lookups and the audit log. */
  readonly metadata: { readonly [key: string]: string };
  readonly tokenSettings: TokenSettings;
  /** False issues a token that cannot be renewed. A login that awaits MFA loses this, so `renew` must also refuse. */
  readonly isRenewable?: boolean;
  /** The longest extension that one renewal may grant, whatever the client requests. */
  readonly renewalSecondsMax?: number;
  /** Opaque data passed to the engine's `renew` and `loginSource`. Includes at least the role used to log in. */
  readonly payload: Uint8Array;
  /** The role that the token records. Defaults to the role, or else the user, that was passed to `Call.noteLogin`. */
  readonly role?: string;
  /** The links of a credential that the auth method stores. The server adds those of a presented JWT or certificate. */
  readonly provenance?: readonly Link[] | undefined;
  /**
   * The DER certificates above the client's in the verified path, with the trust anchor.
   * The login inherits their links. The default is all that the client sent.
   */
  readonly issuers?: readonly Uint8Array[] | undefined;
}
