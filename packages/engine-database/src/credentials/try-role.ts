import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Database } from '@lockstep/database-plugin/database';
import { requireConnectionForRole } from '../connections/find-connection.ts';
import { openDatabase, verifyLogin } from '../connections/open-databases.ts';
import { isUnsent } from '../connections/unsent-error.ts';
import { type DatabaseFact, leasedUserCodec, type Role } from '../facts.generated.ts';
import { accountExpiryGracePeriodMs } from '../limits.ts';
import { nameField } from '../names.ts';
import { findRole, requireRoleForCredentialRequest } from '../roles/find-role.ts';
import { generateUser } from './generate-user.ts';
import type { GeneratedCredential } from './generate-credential.ts';

/**
 * Lease TTL of the temporary account used to test a role. The lease is revoked after the test, and expires only if the
 * node stops before then.
 */
const roleTestTtlSeconds = 120;

const route = createRouteFactory<DatabaseFact>();

/** Route for testing a role. A Lockstep extension with no Vault equivalent. */
export const tryRoute: Route<DatabaseFact> = route.reviewed({
  operation: 'write',
  path: 'try/:name/:role',
  uses: { role: { kind: 'engine-role', folder: 'roles/' } },
  restrictedBy: ['creds/:role'],
  summary: 'Test a role: create, log in, renew and drop an account, reporting each step',
  fields: { name: nameField, role: nameField },
  handle: testDatabaseRole,
});

interface RoleTest {
  readonly role: Role;
  /** The test account. Mutable, because the plugin may assign a different username. */
  readonly account: { username: string };
  readonly hosts: readonly string[];
  readonly drawn: GeneratedCredential;
  readonly expiresMs: number;
  /** Collects the steps' warnings. */
  readonly warnings: string[];
}

/**
 * Tests a role by creating an account, logging in, renewing and dropping it. Reports each step's statements and result.
 * The account is leased, so it is cleaned up even if the test is interrupted.
 */
async function testDatabaseRole(
  call: Call,
  { name, role: roleName }: { readonly name: string; readonly role: string },
): Promise<Decision<DatabaseFact>> {
  const role = requireRoleForCredentialRequest(findRole(call.state, roleName), roleName);
  if (role.connection !== name)
    throw new LockstepError('invalid-input', `the role "${roleName}" uses the connection "${role.connection}"`);
  let connection = requireConnectionForRole(call, role);
  const { username, drawn: generated, payload, fact } = await generateUser(call, { role, connection });
  // Connect before recording the lease, which could not be revoked while the database refuses connections.
  try {
    connection = await verifyLogin(call, connection);
  } catch (error) {
    // The first step reports any other error.
    if (isUnsent(error)) {
      const steps = [{ step: 'create', error: error.message, statements: [] }];
      return { reply: { data: { username, success: false, steps } } };
    }
  }
  return {
    facts: [fact],
    lease: {
      ttlSeconds: roleTestTtlSeconds,
      maxTtlSeconds: roleTestTtlSeconds,
      isRenewable: false,
      endsWithEffect: true,
      payload,
    },
    reply: {},
    effect: async (during) => {
      const statements: string[] = [];
      const database = openDatabase(during, connection, (statement) => void statements.push(statement));
      try {
        const expiresMs = during.now + roleTestTtlSeconds * 1_000 + accountExpiryGracePeriodMs;
        const account = { username };
        const warnings: string[] = [];
        const steps = await runSteps(during, {
          database,
          statements,
          trial: { role, account, hosts: leasedUserCodec.decode(payload).hosts, drawn: generated, expiresMs, warnings },
        });
        const given = account.username;
        return {
          facts: given === username ? [] : [{ type: 'userRenamed', username, actualUsername: given }],
          ignoresConflicts: 'the database has already changed',
          reply: { data: { username: given, success: steps.every((step) => step['error'] === ''), steps }, warnings },
        };
      } finally {
        await database.close();
      }
    },
  };
}

async function runSteps(
  call: Call,
  options: { readonly database: Database; readonly statements: string[]; readonly trial: RoleTest },
): Promise<readonly JsonObject[]> {
  const { database, statements } = options;
  const steps: JsonObject[] = [];
  for (const [name, run] of buildSteps(options.trial, database)) {
    statements.length = 0;
    const error = await run(database, call.signal).then(
      () => '',
      (thrown: unknown) => {
        if (thrown instanceof LockstepError) return thrown.message;
        throw thrown;
      },
    );
    steps.push({ step: name, error, statements: [...statements] });
    // The remaining steps need the account.
    if (error !== '' && name === 'create') break;
  }
  return steps;
}

type Step = readonly [name: string, run: (database: Database, signal: AbortSignal) => Promise<void>];

function buildSteps(trial: RoleTest, { checkOwnership }: Database): readonly Step[] {
  const { role, account, hosts, drawn: generated, expiresMs } = trial;
  const { credential } = generated;
  // Only password logins can be tested, so skip these steps for keys and certificates.
  const loginSteps = (name: string, shouldSucceed: boolean): readonly Step[] =>
    credential.type !== 'password'
      ? []
      : [
          [
            name,
            async (database, signal) => {
              if ((await database.canLogIn({ ...account, password: credential.password }, signal)) === shouldSucceed)
                return;
              const reason = shouldSucceed ? 'the account cannot log in' : 'the account can still log in';
              throw new LockstepError('failed-precondition', reason);
            },
          ],
        ];
  const { creationStatements: statements, rollbackStatements, renewStatements, revocationStatements } = role;
  return [
    [
      'create',
      async (database, signal) => {
        const user = { ...account, credential, expiresMs, statements, rollbackStatements };
        const given = await database.createUser(user, signal);
        if (typeof given === 'string') account.username = given;
      },
    ],
    ...loginSteps('log in', true),
    ...(checkOwnership === undefined ? [] : [buildOwnershipStep(trial, checkOwnership)]),
    [
      'renew',
      (database, signal) => database.extendUser({ ...account, expiresMs, statements: renewStatements }, signal),
    ],
    [
      'revoke',
      (database, signal) => database.dropUser({ ...account, hosts, statements: revocationStatements }, signal),
    ],
    ...loginSteps('verify revocation', false),
  ];
}

function buildOwnershipStep({ account, warnings }: RoleTest, check: NonNullable<Database['checkOwnership']>): Step {
  return [
    'check ownership',
    async (_, signal) => {
      const warning = await check(account.username, signal);
      if (warning !== undefined) warnings.push(warning);
    },
  ];
}
