// OpenBao-compatible roles defined as Common Expression Language (CEL) programs.
import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { isObject, objectField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { buildDeletion } from '@lockstep/contract/read-set';
import { buildListReply, pageFields, type PaginationParams, readStorageKeyPage } from '../certificates/list-page.ts';
import { celRoleKey, celRolePrefix } from '../keys.ts';
import { resourceNameLengthMax } from '../limits.ts';
import { type CelRole, celRoleCodec, type CelVariable, type PkiFact } from '../facts.generated.ts';
import { checkResourceName } from '../roles/resource-name.ts';
import { celIssueFields, issueWithCelRole, signWithCelRole } from './issue-with-cel.ts';
import { evaluateCelProgram } from './offload-program.ts';
import { issuesWithCelRole } from '../inventory.ts';

/** Maximum total length of a CEL program. OpenBao's examples are a few hundred bytes. */
const celProgramLengthMax = 16_384;
const celVariablesMax = 64;

const route = createRouteFactory<PkiFact>();

const name = textField({
  required: true,
  max: resourceNameLengthMax,
  description: "the role's name",
});
const program = objectField({
  required: true,
  description: 'CEL program: an expression and optional variables, a list of objects with name and expression',
});

export const celRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'cel/roles',
    summary: 'List CEL roles',
    fields: pageFields,
    handle: listCelRoles,
  }),
  route.harmless({
    operation: 'read',
    path: 'cel/roles/:name',
    summary: 'Read a CEL role',
    fields: { name },
    handle: readCelRole,
  }),
  route.reviewed({
    operation: 'write',
    path: 'cel/roles/:name',
    summary: 'Create or replace a CEL role',
    fields: { name, cel_program: program },
    handle: writeCelRole,
  }),
  route.reviewed({
    operation: 'patch',
    path: 'cel/roles/:name',
    summary: 'Update the expression or variables of a CEL role',
    fields: { name, cel_program: program },
    handle: patchCelRole,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'cel/roles/:name',
    summary: 'Delete a CEL role',
    fields: { name },
    handle: deleteCelRole,
  }),
  route({
    operation: 'write',
    path: 'cel/issue/:role',
    ...issuesWithCelRole,
    summary: 'Generate a key and certificate with a CEL role',
    fields: celIssueFields,
    onRepeat: 'supersede',
    handle: issueWithCelRole,
  }),
  route({
    operation: 'write',
    path: 'cel/sign/:role',
    ...issuesWithCelRole,
    summary: 'Sign a CSR with a CEL role',
    fields: celIssueFields,
    handle: signWithCelRole,
  }),
];

interface RoleName {
  readonly name: string;
}
interface CelRoleValues extends RoleName {
  readonly cel_program: JsonObject;
}

async function writeCelRole(call: Call, values: CelRoleValues): Promise<Decision<PkiFact>> {
  return await saveCelRole(call, checkResourceName('name', values.name), {
    variables: [],
    expression: '',
    ...parseProgram(values),
  });
}

async function patchCelRole(call: Call, values: CelRoleValues): Promise<Decision<PkiFact>> {
  const before = call.state.get(celRoleKey(values.name));
  if (before === undefined) throw new LockstepError('invalid-input', 'Unable to fetch cel role entry to patch');
  const decision = await saveCelRole(call, values.name, { ...celRoleCodec.decode(before), ...parseProgram(values) });
  return { ...decision };
}

async function saveCelRole(call: Call, roleName: string, role: CelRole): Promise<Decision<PkiFact>> {
  if (role.expression === '') throw fieldError('cel_program', 'must have an expression');
  const length = [role, ...role.variables].reduce((sum, { expression }) => sum + expression.length, 0);
  if (length > celProgramLengthMax)
    throw fieldError('cel_program', `must have at most ${celProgramLengthMax} characters`);
  await evaluateCelProgram(call, role);
  return { facts: [{ type: 'celRoleWritten', name: roleName, role }], reply: { data: formatCelRole(roleName, role) } };
}

/** Parses the program fields present in the request. */
function parseProgram({ cel_program: request }: CelRoleValues): Partial<CelRole> {
  const { expression, variables } = request;
  if (expression !== undefined && typeof expression !== 'string')
    throw fieldError('cel_program.expression', 'must be a string');
  return {
    ...(expression === undefined ? {} : { expression }),
    ...(variables === undefined || variables === null ? {} : { variables: parseVariables(variables) }),
  };
}

function parseVariables(raw: unknown): readonly CelVariable[] {
  if (!Array.isArray(raw) || raw.length > celVariablesMax)
    throw fieldError('cel_program.variables', `must be a list of at most ${celVariablesMax} objects`);
  const found = raw.map((variable: unknown): CelVariable => {
    const { name: variableName, expression } = isObject(variable) ? variable : {};
    if (typeof variableName !== 'string' || typeof expression !== 'string' || !/^[A-Za-z_]\w{0,63}$/.test(variableName))
      throw fieldError('cel_program.variables', 'must each have an expression and a name that is a valid identifier');
    return { name: variableName, expression };
  });
  if (new Set(found.map((variable) => variable.name)).size < found.length)
    throw fieldError('cel_program.variables', 'must have unique names');
  return found;
}

function formatCelRole(roleName: string, { variables, expression }: CelRole): JsonObject {
  const listed = variables.map((variable) => ({ name: variable.name, expression: variable.expression }));
  return { name: roleName, cel_program: listed.length === 0 ? { expression } : { variables: listed, expression } };
}

function readCelRole({ state }: Call, values: RoleName): Decision<PkiFact> {
  const bytes = state.get(celRoleKey(values.name));
  if (bytes === undefined) throw new LockstepError('not-found', '');
  return { reply: { data: formatCelRole(values.name, celRoleCodec.decode(bytes)) } };
}

function deleteCelRole({ state }: Call, values: RoleName): Decision<PkiFact> {
  const isThere = state.get(celRoleKey(values.name)) !== undefined;
  return buildDeletion(isThere ? [{ type: 'celRoleDeleted', name: values.name }] : []);
}

async function listCelRoles({ state }: Call, page: PaginationParams): Promise<Decision<PkiFact>> {
  return buildListReply(await readStorageKeyPage(state, celRolePrefix, page), (rest) => rest);
}
