import type { JSX } from 'preact';
import { type JsonObject, asObjectArray, asStringArray, asString } from '../api/fields.ts';
import { formatNamespace, normalizeNamespace } from '../api/namespace-path.ts';
import { useSession } from '../api/session.ts';
import { TextField } from '../components/forms.tsx';
import { CopyButton } from '../components/masked-value.tsx';
import { formatLocalTime } from '../components/time.tsx';
import { buildLink } from '../router.ts';
import { HighlightedPolicy } from './policy.tsx';
import { QuestionForm } from '../components/question-form.tsx';
import { type Columns, PagedTable } from '../reports/paged-list.tsx';
import { NamespacedLink } from '../reports/links.tsx';

/**
 * Explains a denied request: the matching rules, the missing capabilities and the narrowest rule that would allow it.
 */
export function ExplainDenialPage({ id }: { readonly id: string }): JSX.Element {
  const session = useSession();
  return (
    <>
      <nav class="breadcrumbs" aria-label="Breadcrumb">
        <a href={buildLink('access')}>Access</a>
        <span>Explain a denied request</span>
      </nav>
      <h1>Explain a denied request</h1>
      <p>
        A permission error ends with “lockstep policy explain” and an ID. Enter the ID to evaluate the request against
        the current policies.
      </p>
      <QuestionForm
        submitLabel="Explain"
        onAsk={async (field) => {
          const denialId = field('id').trim().split(/\s+/).at(-1);
          const { data } = await session.request('sys/policies/explain', {
            method: 'POST',
            precondition: { exempt: 'query' },
            body: { id: denialId },
          });
          return <Explanation explanation={data} />;
        }}
      >
        <TextField name="id" label="ID from the error" value={id} isMono required autoFocus />
      </QuestionForm>
    </>
  );
}

const ruleColumns: Columns<JsonObject> = {
  Policy: ({ policy, namespace }) => (
    <NamespacedLink
      namespace={typeof namespace === 'string' ? namespace : undefined}
      href={buildLink('access', ['policy', asString(policy)])}
    >
      {asString(policy)}
    </NamespacedLink>
  ),
  Path: ({ path }) => <code>{asString(path)}</code>,
  Capabilities: ({ capabilities }) => asStringArray(capabilities).join(', '),
  Effect: ({ decides }) => (decides === true ? 'Decides' : 'None: a more specific rule decides'),
};

function Explanation({ explanation }: { readonly explanation: JsonObject }): JSX.Element {
  const isAllowed = explanation['allowed_now'] === true;
  const isAlive = explanation['token_is_alive'] === true;
  const allowedText = isAlive ? 'It would be allowed now.' : "The token's policies would allow it now.";
  // The response names namespaces only if the request or the token is outside the root namespace.
  const formatNamespaceField = (field: string): string =>
    formatNamespace(normalizeNamespace(asString(explanation[field])));
  const rules = asObjectArray(explanation['matched_rules']);
  const suggested = asString(explanation['suggested_rule']);
  return (
    <section class="panel" role="status">
      <p class={isAllowed && isAlive ? 'verdict yes' : 'verdict no'}>
        <code>{asString(explanation['path'])}</code> {isAllowed ? allowedText : asString(explanation['reason'])}
      </p>
      {isAlive ? null : (
        <p>
          {explanation['accessor'] === ''
            ? 'The token has no accessor, so it could not be looked up.'
            : 'The token has expired or was revoked.'}{' '}
          The policies of its entity and groups were not evaluated.
        </p>
      )}
      <dl class="settings">
        {'namespace' in explanation ? (
          <div>
            <dt>Namespace</dt>
            <dd>
              {formatNamespaceField('namespace')}, with a token of {formatNamespaceField('token_namespace')}
            </dd>
          </div>
        ) : null}
        <div>
          <dt>Requested by</dt>
          <dd>
            {asString(explanation['display_name'])}, {formatLocalTime(Date.parse(asString(explanation['refused_at'])))}
          </dd>
        </div>
        <div>
          <dt>Required capability</dt>
          <dd class="mono">{formatRequirement(asStringArray(explanation['needed_capabilities']))}</dd>
        </div>
        <div>
          <dt>Token policies</dt>
          <dd>
            {asStringArray(explanation['policies']).map((name) => (
              <span key={name} class="tag">
                <NamespacedLink
                  namespace={asString(explanation['token_namespace'])}
                  href={buildLink('access', ['policy', name])}
                >
                  {name}
                </NamespacedLink>
              </span>
            ))}
          </dd>
        </div>
      </dl>
      <PagedTable title="Rules that matched" source={{ items: rules, total: rules.length }} columns={ruleColumns} />
      {suggested === '' || isAllowed ? null : (
        <>
          <h3>
            Suggested rule <CopyButton text={suggested} />
          </h3>
          {'suggested_rule_namespace' in explanation ? (
            <p>Add it to a policy in the namespace {formatNamespaceField('suggested_rule_namespace')}.</p>
          ) : null}
          <pre class="code">
            <HighlightedPolicy text={suggested} />
          </pre>
        </>
      )}
    </section>
  );
}

/** A request needs any one of the capabilities, except that it needs `sudo` in addition. */
function formatRequirement(capabilities: readonly string[]): string {
  const anyOf = capabilities.filter((name) => name !== 'sudo');
  const parts = [anyOf.join(' or '), capabilities.includes('sudo') ? 'sudo' : ''];
  return parts.filter((part) => part !== '').join(anyOf.length > 1 ? ', and ' : ' and ');
}
