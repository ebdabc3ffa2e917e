import { batchTokenLengthMax } from '@lockstep/auth/token/limits';
import type {
  ImpactRequest,
  LookupRequest,
  PathRequest,
  PrincipalRequest,
  ReportRequest,
  SearchedValues,
  TightenRequest,
  UnusedRequest,
} from '@lockstep/reports/access-reports';
import { createRouteFactory, type Engine, type Route, type RouteDefinition } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import {
  durationField,
  type Fields,
  type FieldValues,
  integerField,
  objectField,
  objectListField,
  parseFields,
  refuseNulls,
  textField,
} from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { secretField } from '@lockstep/contract/secret-fields';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import { TenantQueryQueues } from '../../../../background/query-queue.ts';
import { unstoredCredentialHint } from '../resolve-principal.ts';
import type { FlushMembers } from '../uses/evidence.ts';
import type { ReportContext } from './context.ts';
import { findPrincipal, findPrincipalAtPath } from './find-principal.ts';
import { reportImpact } from './impact-report.ts';
import { changesPerReportMax } from './limits.ts';
import { locatePath, reportPath } from './path-report.ts';
import { reportPrincipal } from './principal-report.ts';
import { type ReportDependencies, runReport } from './run-report.ts';
import { reportTightened } from './tighten-report.ts';
import { reportUnused } from './unused-report.ts';
import { defineRoutes, noFacts } from '@lockstep/contract/built-in-route';

/** Default and maximum number of items in one page of each list. A full page takes about a megabyte. */
const pageItemsDefault = 100;
const pageItemsMax = 1_000;
/** Maximum offset of a page. A sorted list keeps the items before its page in memory. */
const pageOffsetMax = 200_000;

/** Returns the read-only routes under `sys/access`. `reports/access-reports.ts` declares their responses. */
export function createAccessReportRoutes(runtime: Runtime, flushMembers: FlushMembers): Engine {
  const dependencies = {
    runtime,
    flushMembers,
    queues: new TenantQueryQueues(),
    unusedQueues: new TenantQueryQueues(),
  };
  return defineRoutes<never>({
    kind: 'access',
    description: 'access reports',
    facts: noFacts,
    standby: { ordinaryWrites: ['*'] },
    routes: reports.map((createRoute) => createRoute(dependencies)),
  });
}

/** The field names of a request, as the CLI and the console know them. */
type OwnFields<Request> = Record<Exclude<keyof Request, keyof ReportRequest>, unknown>;

const commonFields = {
  since: durationField({
    description:
      'Length of the period, such as 90d; 0 selects the whole record. The default is 0, or up to 90d for unused',
  }),
  offset: integerField({ description: 'Number of items to skip in each list', default: 0, max: pageOffsetMax }),
  limit: integerField({
    description: 'Maximum items in each list',
    default: pageItemsDefault,
    min: 1,
    max: pageItemsMax,
  }),
};
const nameFields = {
  name: secretField(
    textField({
      description: 'Name, ID or API path of a principal, or one of its credentials',
      required: true,
      max: batchTokenLengthMax,
    }),
  ),
  kind: textField({
    description: 'Find only this kind of principal',
    oneOf: ['entity', 'group', 'role', 'policy', 'token', 'secret-id'],
  }),
} satisfies OwnFields<PrincipalRequest>;
const searchedValues: readonly SearchedValues[] = ['current', 'replaced'];
const copiesField = textField({
  description: "Also list the fields in a KV secret's top folder that contain its current or its replaced values",
  oneOf: searchedValues,
});
const lookupFields = { ...nameFields, copies: copiesField } satisfies OwnFields<LookupRequest>;
const changeFields = {
  operation: textField({
    description: 'Type of the request; replace is a write with its whole body',
    required: true,
    oneOf: ['write', 'replace', 'delete'],
  }),
  namespace: textField({ description: "Namespace, relative to the request's", default: '' }),
  path: textField({ description: 'API path', required: true }),
  fields: secretField(objectField({ description: 'The fields that change; a secret value may be null', default: {} })),
};

function defineReport<S extends Fields>(
  definition: Omit<RouteDefinition<never, S>, 'handle' | 'exists' | 'findLoginRole'>,
  build: (context: ReportContext, fields: FieldValues<S>) => Promise<JsonObject>,
): (dependencies: ReportDependencies) => Route<never> {
  return (dependencies) =>
    createRouteFactory<never>().harmless({
      ...definition,
      fields: refuseNulls({ ...definition.fields, ...commonFields }),
      handle: async (call, fields) => {
        const job = {
          path: `sys/${definition.path}`,
          fields: parseFields(commonFields, fields).values,
          build: (context: ReportContext) => build(context, fields),
        };
        return { reply: { data: await runReport(dependencies, call, job) } };
      },
    });
}

const reports = [
  defineReport(
    {
      operation: 'read',
      path: 'access/path',
      summary: 'Report who can use a path, and who did',
      fields: {
        path: textField({ description: 'API path or folder; a KV path may omit data/', required: true }),
        copies: copiesField,
      } satisfies OwnFields<PathRequest>,
    },
    async (context, { path, copies }) => {
      const located = await locatePath(context, path);
      if (located instanceof LockstepError) throw located;
      return await reportPath(context, located, parseSearchedValues(copies));
    },
  ),
  defineReport(
    {
      operation: 'write',
      path: 'access/principal',
      summary: 'Report what a principal can do, has done and holds',
      fields: nameFields,
    },
    async (context, { name, kind }) => {
      const found = (await findPrincipalAtPath(context, name)) ?? (await findPrincipal(context, name, kind));
      if (found === undefined) throw createUnknownNameError();
      return await reportPrincipal(context, found);
    },
  ),
  defineReport(
    {
      operation: 'write',
      path: 'access/lookup',
      restrictedBy: ['access/path', 'access/principal'],
      summary: 'Report on a path or a principal, whichever the name is',
      fields: lookupFields,
    },
    reportPathOrPrincipal,
  ),
  defineReport(
    {
      operation: 'read',
      path: 'access/unused',
      summary: 'Report the objects without a recorded use, and the references to missing policies',
      fields: {
        kind: textField({
          description: 'Fill only this list',
          oneOf: ['secret', 'role', 'engine-role', 'secret-id', 'policy', 'entity', 'missing-policy'],
        }),
      } satisfies OwnFields<UnusedRequest>,
    },
    (context, { kind }) => reportUnused(context, kind),
  ),
  defineReport(
    {
      operation: 'read',
      path: 'access/tighten',
      summary: 'Propose a policy without its unused grants',
      // The proposal reveals the paths that any caller has used.
      needsSudo: true,
      fields: {
        policy: textField({ description: 'Name of the policy', required: true }),
      } satisfies OwnFields<TightenRequest>,
    },
    (context, { policy }) => reportTightened(context, policy),
  ),
  defineReport(
    {
      operation: 'write',
      path: 'access/impact',
      summary: 'Report the callers that a list of changes would deny, without making the changes',
      fields: {
        changes: objectListField({
          description: 'Requests with operation, namespace, path and fields',
          max: changesPerReportMax,
          item: changeFields,
        }),
      } satisfies OwnFields<ImpactRequest>,
    },
    (context, { changes }) => reportImpact(context, changes),
  ),
];

/**
 * A name with a slash is a path if something exists there. A name without one is a path only if no principal has it.
 */
async function reportPathOrPrincipal(
  context: ReportContext,
  { name, kind, copies }: FieldValues<typeof lookupFields>,
): Promise<JsonObject> {
  const atPath = await findPrincipalAtPath(context, name);
  if (atPath !== undefined) return await reportPrincipal(context, atPath);
  const located = kind === undefined ? await locatePath(context, name) : createUnknownNameError();
  const isLikePath = /^[^:]*\//.test(name);
  const isPath = isLikePath && !(located instanceof LockstepError) && located.target !== 'missing-secret';
  const found = isPath ? undefined : await findPrincipal(context, name, kind);
  if (found !== undefined) return await reportPrincipal(context, found);
  if (located instanceof LockstepError) throw isLikePath ? located : createUnknownNameError();
  return await reportPath(context, located, parseSearchedValues(copies));
}

function parseSearchedValues(text: string | undefined): SearchedValues | undefined {
  return searchedValues.find((name) => name === text);
}

function createUnknownNameError(): LockstepError {
  return new LockstepError(
    'not-found',
    `no entity, login, group, role, policy or credential that you may see has this name; ${unstoredCredentialHint}`,
  );
}
