import type { JSX } from 'preact';
import { type JsonObject, asObject, asStringArray, asString } from '../api/fields.ts';
import { useSession } from '../api/session.ts';
import { TextField } from '../components/forms.tsx';
import { CopyButton } from '../components/masked-value.tsx';
import { formatLocalTime } from '../components/time.tsx';
import { buildLink } from '../router.ts';
import { HighlightedPolicy } from './policy.tsx';
import { QuestionForm } from '../components/question-form.tsx';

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

function Explanation({ explanation }: { readonly explanation: JsonObject }): JSX.Element {
  const isAllowed = explanation['allowed_now'] === true;
  const rules = Array.isArray(explanation['matched_rules']) ? explanation['matched_rules'].map(asObject) : [];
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
      {rules.length > 0 ? <h3>Rules that matched</h3> : null}
      {rules.map((rule, index) => (
        <p key={index} class="mono small">
          {Object.values(rule)
            .map((value) => (Array.isArray(value) ? value.join(', ') : asString(value)))
            .join(' · ')}
        </p>
      ))}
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
