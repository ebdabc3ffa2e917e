// OpenBao-compatible roles defined as Common Expression Language (CEL) programs.
import { type Call, type Decision, type Route, routesOf, unchanged } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, isObject, objectField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { listReply, pageFields, type PageValues, pageOf } from '../certificates/list-page.ts';
import { celRoleKey, celRolePrefix } from '../keys.ts';
import { celTextMax, celVariablesMax, nameLengthMax } from '../limits.ts';
import { type CelRole, celRoleCodec, type CelVariable, type PkiFact } from '../facts.generated.ts';
import { checkName } from '../roles/names-in-paths.ts';
import { byCelFields, issueByCel, signByCel } from './issue-by-cel.ts';
import { runProgram } from './offload-program.ts';

const route = routesOf<PkiFact>();

const name: FieldSpec<string> = textField({ required: true, max: nameLengthMax, description: "the role's name" });
const program: FieldSpec<JsonObject> = objectField({
  required: true,
  description: 'CEL program: an expression and optional variables, a list of objects with name and expression',
});

// biome-ignore format: a table, one row for each route
export const celRoutes: readonly Route<PkiFact>[] = [
  route({ operation: 'list', path: 'cel/roles', summary: 'List CEL roles', fields: pageFields, handle: listCelRoles }),
  route({ operation: 'read', path: 'cel/roles/:name', summary: 'Read a CEL role', fields: { name }, handle: readCelRole }),
  route({ operation: 'write', path: 'cel/roles/:name', summary: 'Create or replace a CEL role', fields: { name, cel_program: program }, handle: writeCelRole }),
  route({ operation: 'patch', path: 'cel/roles/:name', summary: 'Update the expression or variables of a CEL role', fields: { name, cel_program: program }, handle: patchCelRole }),
  route({ operation: 'delete', path: 'cel/roles/:name', summary: 'Delete a CEL role', fields: { name }, handle: deleteCelRole }),
  route({ operation: 'write', path: 'cel/issue/:role', summary: 'Generate a key and certificate with a CEL role', fields: byCelFields, onRepeat: 'supersede', handle: issueByCel }),
  route({ operation: 'write', path: 'cel/sign/:role', summary: 'Sign a CSR with a CEL role', fields: byCelFields, handle: signByCel }),
];

interface RoleName {
  readonly name: string;
}
interface Written extends RoleName {
  readonly cel_program: JsonObject;
}

async function writeCelRole(call: Call, values: Written): Promise<Decision<PkiFact>> {
  return await written(call, checkName('name', values.name), { variables: [], expression: '', ...given(values) });
}

async function patchCelRole(call: Call, values: Written): Promise<Decision<PkiFact>> {
  const before = call.state.get(celRoleKey(values.name));
  if (before === undefined) throw new LockstepError('invalid-input', 'Unable to fetch cel role entry to patch');
  const decision = await written(call, values.name, { ...celRoleCodec.decode(before), ...given(values) });
  return { ...decision, expects: [unchanged(call.state, celRoleKey(values.name))] };
}

async function written(call: Call, roleName: string, role: CelRole): Promise<Decision<PkiFact>> {
  if (role.expression === '') throw fieldError('cel_program', 'must have an expression');
  const length = [role, ...role.variables].reduce((sum, { expression }) => sum + expression.length, 0);
  if (length > celTextMax) throw fieldError('cel_program', `must have at most ${celTextMax} characters`);
  await runProgram(call, role);
  return { facts: [{ type: 'celRoleWritten', name: roleName, role }], reply: { data: replyOf(roleName, role) } };
}

/** Parses the program fields present in the request. */
function given({ cel_program: asked }: Written): Partial<CelRole> {
  const { expression, variables } = asked;
  if (expression !== undefined && typeof expression !== 'string')
    throw fieldError('cel_program.expression', 'must be a string');
  return {
    ...(expression === undefined ? {} : { expression }),
    ...(variables === undefined || variables === null ? {} : { variables: variablesOf(variables) }),
  };
}

function variablesOf(raw: unknown): readonly CelVariable[] {
  if (!Array.isArray(raw) || raw.length > celVariablesMax)
    throw fieldError('cel_program.variables', `must be a list of at most ${celVariablesMax} objects`);
  const found = raw.map((variable: unknown): CelVariable => {
    const { name: word, expression } = isObject(variable) ? variable : {};
    if (typeof word !== 'string' || typeof expression !== 'string' || !/^[A-Za-z_]\w{0,63}$/.test(word))
      throw fieldError('cel_program.variables', 'must each have an expression and a name that is a valid identifier');
    return { name: word, expression };
  });
  if (new Set(found.map((variable) => variable.name)).size < found.length)
    throw fieldError('cel_program.variables', 'must have unique names');
  return found;
}

function replyOf(roleName: string, { variables, expression }: CelRole): JsonObject {
  const listed = variables.map((variable) => ({ name: variable.name, expression: variable.expression }));
  return { name: roleName, cel_program: listed.length === 0 ? { expression } : { variables: listed, expression } };
}

function readCelRole({ state }: Call, values: RoleName): Decision<PkiFact> {
  const bytes = state.get(celRoleKey(values.name));
  if (bytes === undefined) throw new LockstepError('not-found', '');
  return { reply: { data: replyOf(values.name, celRoleCodec.decode(bytes)) } };
}

function deleteCelRole({ state }: Call, values: RoleName): Decision<PkiFact> {
  const isThere = state.get(celRoleKey(values.name)) !== undefined;
  return { facts: isThere ? [{ type: 'celRoleDeleted', name: values.name }] : [], reply: {} };
}

async function listCelRoles({ state }: Call, page: PageValues): Promise<Decision<PkiFact>> {
  return listReply(await pageOf(state, celRolePrefix, page), (rest) => rest);
}
