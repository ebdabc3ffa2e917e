import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Database } from '@lockstep/database-plugin/database';
import { requireAllowed } from '../connections/find-connection.ts';
import { openDatabase } from '../connections/open-databases.ts';
import type { DatabaseFact, Role } from '../facts.generated.ts';
import { userKey } from '../keys.ts';
import { expiryLeewayMs, trialTtlSeconds } from '../limits.ts';
import { findRole, requireKnown } from '../roles/find-role.ts';
import { drawUser } from './draw-user.ts';
import type { DrawnCredential } from './draw-credential.ts';

interface Trial {
  readonly role: Role;
  /** A plugin may give it another name. */
  readonly account: { username: string };
  readonly drawn: DrawnCredential;
  readonly expiresMs: number;
}

/**
 * Makes an account by a role, logs in, renews and drops it, and tells each statement and what came of it. It has a lease as every other, so
 * that nothing stays whatever breaks off.
 */
export async function tryRole(
  call: Call,
  { name, role: roleName }: { readonly name: string; readonly role: string },
): Promise<Decision<DatabaseFact>> {
  const { role } = requireKnown(findRole(call.state, roleName), roleName);
  if (role.connection !== name)
    throw new LockstepError('invalid-input', `the role "${roleName}" makes accounts through "${role.connection}"`);
  const { connection } = requireAllowed(call, role);
  const { username, drawn, payload } = await drawUser(call, { role, connection });
  return {
    facts: [{ type: 'userLeased', username }],
    expects: [{ kind: 'absent', key: userKey(username) }],
    lease: { ttlSeconds: trialTtlSeconds, maxTtlSeconds: trialTtlSeconds, isRenewable: false, payload },
    reply: {},
    effect: async (during) => {
      const statements: string[] = [];
      const database = openDatabase(during, connection, (statement) => void statements.push(statement));
      try {
        const expiresMs = during.now + trialTtlSeconds * 1_000 + expiryLeewayMs;
        const account = { username };
        const steps = await runSteps(during, { database, statements, trial: { role, account, drawn, expiresMs } });
        const given = account.username;
        return {
          facts: given === username ? [] : [{ type: 'userRenamed', username, actualUsername: given }],
          reply: { data: { username: given, fits: steps.every((step) => step['error'] === ''), steps } },
        };
      } finally {
        await database.close();
      }
    },
  };
}

async function runSteps(
  call: Call,
  of: { readonly database: Database; readonly statements: string[]; readonly trial: Trial },
): Promise<readonly JsonObject[]> {
  const { database, statements } = of;
  const steps: JsonObject[] = [];
  for (const [name, run] of stepsOf(of.trial)) {
    statements.length = 0;
    const error = await run(database, call.signal).then(
      () => '',
      (thrown: unknown) => {
        if (thrown instanceof LockstepError) return thrown.message;
        throw thrown;
      },
    );
    steps.push({ step: name, error, statements: [...statements] });
    // Without an account there is nothing to go on with.
    if (error !== '' && name === 'create') break;
  }
  return steps;
}

type Step = readonly [name: string, run: (database: Database, signal: AbortSignal) => Promise<void>];

function stepsOf({ role, account, drawn, expiresMs }: Trial): readonly Step[] {
  const { credential } = drawn;
  // Keys and certificates are for their owners to try: there the steps are left out.
  const logsIn = (name: string, wanted: boolean): readonly Step[] =>
    credential.type !== 'password'
      ? []
      : [
          [
            name,
            async (database, signal) => {
              if ((await database.canLogIn({ ...account, password: credential.password }, signal)) === wanted) return;
              const why = wanted ? 'the account can not log in' : 'the account still logs in';
              throw new LockstepError('failed-precondition', why);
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
    ...logsIn('log in', true),
    [
      'renew',
      (database, signal) => database.extendUser({ ...account, expiresMs, statements: renewStatements }, signal),
    ],
    ['revoke', (database, signal) => database.dropUser({ ...account, statements: revocationStatements }, signal)],
    ...logsIn('be refused', false),
  ];
}
