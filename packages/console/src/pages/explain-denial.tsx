import type { JSX } from 'preact';
import { type JsonObject, asObjectArray, asStringArray, asString } from '../api/fields.ts';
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
  const rules = asObjectArray(explanation['matched_rules']);
  const suggested = asString(explanation['suggested_rule']);
  return (
    <section class="panel" role="status">
      <p class={isAllowed ? 'verdict yes' : 'verdict no'}>
        <code>{asString(explanation['path'])}</code>{' '}
        {isAllowed ? 'It would be allowed now.' : asString(explanation['reason'])}
      </p>
      <dl class="settings">
        <div>
          <dt>Requested by</dt>
          <dd>
            {asString(explanation['display_name'])}, {formatLocalTime(Date.parse(asString(explanation['refused_at'])))}
          </dd>
        </div>
        <div>
          <dt>Required capability</dt>
          <dd class="mono">{asStringArray(explanation['needed_capabilities']).join(' or ')}</dd>
        </div>
        <div>
          <dt>Token policies</dt>
          <dd>
            {asStringArray(explanation['policies']).map((name) => (
              <a key={name} class="tag" href={buildLink('access', ['policy', name])}>
                {name}
              </a>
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
          <pre class="code">
            <HighlightedPolicy text={suggested} />
          </pre>
        </>
      )}
    </section>
  );
}
