// A restore reverts the passwords that an engine has rotated, but not the other system's copies of them.

/**
 * The members of an engine that stores the passwords of another system's accounts.
 *
 * @typeParam Call - The engine's call. Its signal ends each login after a few seconds.
 */
export interface ExternalPasswords<Call, Fact> {
  /**
   * Reads the passwords whose loss would lock the engine out, just before a restore replaces the state. Each is then
   * offered to the restored state.
   */
  readonly capture: (call: Call) => Promise<readonly CapturedPassword<Call, Fact>[]>;
  /** Lists the passwords that `lockstep lease resume` tests. */
  readonly listTests: (call: Call) => Promise<readonly PasswordTest<Call>[]>;
}

export interface CapturedPassword<Call, Fact> {
  /** The API path of the record, relative to the mount. */
  readonly path: string;
  /** Returns the facts that store the password again, or none if the restored state does not need it. */
  readonly carry: (restored: Call) => Promise<readonly Fact[]>;
}

export interface PasswordTest<Call> {
  /** The API path of the record, relative to the mount. */
  readonly path: string;
  /** Says how to repair a rejected password, in lower case. */
  readonly repair: string;
  /** Logs in, and changes nothing. The result is `unknown` if the system is unreachable or cannot tell. */
  readonly logIn: (call: Call) => Promise<'accepted' | 'rejected' | 'unknown'>;
}

/** Returns the same members with encoded facts. */
export function encodeExternalPasswords<Call, Fact>(
  { capture, listTests }: ExternalPasswords<Call, Fact>,
  encode: (fact: Fact) => Uint8Array,
): ExternalPasswords<Call, Uint8Array> {
  return {
    listTests,
    capture: async (call) =>
      (await capture(call)).map(({ path, carry }) => ({
        path,
        carry: async (restored) => (await carry(restored)).map((fact) => encode(fact)),
      })),
  };
}
