import { templateDepthMax } from './limits.ts';
import { callFunction, type TemplateFunctionContext } from './functions.ts';
import {
  type TemplateControlFlowNode,
  parseTemplate,
  type Pipeline,
  type Template,
  type TemplateNode,
  type Term,
} from './template.ts';
import {
  checkOutputLength,
  formatValue,
  fromByteString,
  throwTemplateError,
  toByteString,
  type Value,
} from './values.ts';

/** Maximum values evaluated and blocks entered while rendering a template. Bounds loops and recursion. */
const templateEvaluationStepsMax = 500;

/** The field values, randomness and time available to a template. */
export interface TemplateContext extends TemplateFunctionContext {
  readonly fields: { readonly [name: string]: string };
}

/**
 * Renders a username template: Go's text/template with Vault's functions.
 *
 * @throws {LockstepError} `invalid-input` if the template is invalid, or exceeds the limits on steps or output.
 */
export function renderTemplate(text: string, context: TemplateContext): string {
  return renderParsedTemplate(parseTemplate(text), context);
}

/** Like {@link renderTemplate}, for a caller that renders one template several times. */
export function renderParsedTemplate({ body, definitions }: Template, context: TemplateContext): string {
  const fields = new Map(Object.entries(context.fields).map(([name, value]) => [name, toByteString(value)]));
  const run: Run = { context, definitions, output: '', steps: 0 };
  renderNodes(body, createScope(run, fields, 0));
  // Databases treat NUL as the end of a name or statement.
  if (run.output.includes('\0')) throwTemplateError('the output contains a NUL character');
  return fromByteString(run.output);
}

interface Run {
  readonly context: TemplateFunctionContext;
  readonly definitions: Template['definitions'];
  output: string;
  steps: number;
}

interface Scope {
  readonly run: Run;
  /**
   * Variables by name, including `.`. Inner scopes share these entries, so an assignment remains visible after the
   * scope ends.
   */
  readonly variables: Map<string, { value: Value }>;
  /** Number of enclosing `template` calls. */
  readonly depth: number;
}

type LoopJump = 'break' | 'continue' | undefined;

function createScope(run: Run, value: Value, depth: number): Scope {
  if (depth > templateDepthMax) throwTemplateError('templates are nested too deeply');
  return { run, depth, variables: new Map(['.', '$'].map((name) => [name, { value }])) };
}

function countStep(run: Run): void {
  run.steps++;
  if (run.steps > templateEvaluationStepsMax)
    throwTemplateError(`rendering takes more than ${templateEvaluationStepsMax} steps`);
}

function renderNodes(nodes: readonly TemplateNode[], scope: Scope): LoopJump {
  countStep(scope.run);
  for (const node of nodes) {
    const jump = renderNode(node, scope);
    checkOutputLength('the template', scope.run.output.length);
    if (jump !== undefined) return jump;
  }
  return undefined;
}

function renderNode(node: TemplateNode, scope: Scope): LoopJump {
  const { run } = scope;
  switch (node.kind) {
    case 'text':
      run.output += node.text;
      return undefined;
    case 'action': {
      const value = evaluatePipeline(node.pipeline, scope);
      if (node.pipeline.variable === undefined) run.output += formatValue(value);
      return undefined;
    }
    case 'template': {
      const body = run.definitions.get(node.name) ?? throwTemplateError(`template "${node.name}" not defined`);
      return renderNodes(body, createScope(run, evaluatePipeline(node.pipeline, scope), scope.depth + 1));
    }
    case 'break':
    case 'continue':
      return node.kind;
    case 'if':
    case 'with':
    case 'range':
      return renderControl(node, { ...scope, variables: new Map(scope.variables) });
    default:
      return node satisfies never;
  }
}

function renderControl({ kind, pipeline, body, otherwise }: TemplateControlFlowNode, scope: Scope): LoopJump {
  const value = evaluatePipeline(pipeline, scope);
  const withDot = (dot: Value): Scope => ({ ...scope, variables: new Map(scope.variables).set('.', { value: dot }) });
  if (kind !== 'range')
    return value ? renderNodes(body, kind === 'with' ? withDot(value) : scope) : renderNodes(otherwise, scope);
  if (typeof value !== 'number') throwTemplateError('range needs an integer');
  for (let index = 0; index < value; index++) {
    assignVariable(pipeline, index, scope);
    if (renderNodes(body, withDot(index)) === 'break') break;
  }
  return value > 0 ? undefined : renderNodes(otherwise, scope);
}

function evaluatePipeline(pipeline: Pipeline, scope: Scope): Value {
  let value: Value | undefined;
  for (const [first, ...others] of pipeline.commands) {
    const terms: readonly Term[] = value === undefined ? others : [...others, { kind: 'literal', value }];
    if (terms.length === 0) value = evaluateTerm(first, scope);
    else if (first.kind === 'function') value = evaluateCall(first.name, terms, scope);
    else throwTemplateError('only a function takes arguments');
  }
  assignVariable(pipeline, value ?? '', scope);
  return value ?? '';
}

function evaluateCall(name: string, terms: readonly Term[], scope: Scope): Value {
  if (name !== 'and' && name !== 'or')
    return callFunction(
      name,
      terms.map((term) => evaluateTerm(term, scope)),
      scope.run.context,
    );
  // `and` and `or` evaluate their arguments only until the result is known.
  for (const term of terms) {
    const value = evaluateTerm(term, scope);
    if (Boolean(value) === (name === 'or') || term === terms.at(-1)) return value;
  }
  return throwTemplateError(`${name} takes at least 1 argument`);
}

function evaluateTerm(term: Term, scope: Scope): Value {
  countStep(scope.run);
  switch (term.kind) {
    case 'literal':
      return term.value;
    case 'reference': {
      const { value } = requireVariable(term.variable, scope);
      if (term.field === '') return value;
      return (
        (typeof value === 'object' ? value.get(term.field) : undefined) ??
        throwTemplateError(`there is no field .${term.field}`)
      );
    }
    case 'function':
      return evaluateCall(term.name, [], scope);
    case 'pipeline':
      return evaluatePipeline(term.pipeline, scope);
    default:
      return term satisfies never;
  }
}

function assignVariable({ variable }: Pipeline, value: Value, scope: Scope): void {
  if (variable === undefined) return;
  if (variable.isDeclaration) scope.variables.set(variable.name, { value });
  else requireVariable(variable.name, scope).value = value;
}

function requireVariable(name: string, { variables }: Scope): { value: Value } {
  return variables.get(name) ?? throwTemplateError(`undefined variable "${name}"`);
}
