import { describe, expect, it } from 'vitest';
import { UserError } from '../../../../scripts/lib/errors.js';
import { changesOnly } from '../../../../scripts/lib/terraform-plan.js';
import { errorMarkdown, reviewMarkdown } from '../../../../scripts/plan/markdown.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { deployed, plannedFrom } from './worlds.js';

describe('a comment', () => {
  it('stays below 60 kB however long the plan is, and says how much is missing', () => {
    const line = `      + name = "${'ä'.repeat(40)}"\n`;
    const text = reviewMarkdown(plannedFrom({ ...deployed, nodes: 9 }), line.repeat(3_000));
    expect(Buffer.byteLength(text)).toBeLessThan(60_000);
    expect(Buffer.byteLength(text)).toBeGreaterThan(40_000);
    expect(text).toMatch(/… \d+ more lines: npm run plan shows them/);
    expect(text.match(/<details>/g)).toHaveLength(2);
    expect(text.match(/<\/details>/g)).toHaveLength(2);
  });

  it('does not hide in a fold that it is cut short', () => {
    const review = plannedFrom({ ...deployed, nodes: 9 });
    const steps = Array.from({ length: 2_000 }, () => 'a step that is one of too many');
    const text = reviewMarkdown({ ...review, procedure: { ...review.procedure, steps } }, '');
    expect(text).toMatch(/<\/details>\n\n… \d+ more lines: .*\n$/);
  });

  it('is not broken by what users write into their settings', () => {
    const postgresSettings = { max_connections: '100', 'app.note': 'a | b ```` c' };
    const text = reviewMarkdown(plannedFrom({ ...deployed, postgresSettings }), 'x\n`````\ny');
    expect(text).toContain('a \\| b');
    expect(text).toContain('\n``````text\nx\n`````\ny\n``````\n');
  });

  it('tells an error of any length', () => {
    expect(Buffer.byteLength(errorMarkdown('pgraft', 'wrong\n'.repeat(50_000)))).toBeLessThan(60_000);
  });

  it('begins with what an earlier one is found by', () => {
    expect(reviewMarkdown(plannedFrom(deployed), '')).toMatch(/^<!-- pgraft-plan: pgraft -->\n/);
    expect(errorMarkdown('shop', 'wrong')).toMatch(/^<!-- pgraft-plan: shop -->\n/);
  });
});

describe('what Terraform prints', () => {
  it('is cut to the changes', () => {
    const text = [
      'docker_network.network: Refreshing state... [id=b7c1]',
      '',
      'Terraform will perform the following actions:',
      '  # docker_container.primary will be created',
      '─────────────────────────────────────────────────────────────────────────────',
      'Saved the plan to: tfplan',
    ].join('\n');
    expect(changesOnly(text)).toBe(
      'Terraform will perform the following actions:\n  # docker_container.primary will be created',
    );
  });

  it.each(['', 'not JSON', '{"format_version": "2.0"}', '[]'])('is refused when it is no plan: %j', (json) => {
    expect(() => readPlan(json)).toThrow(UserError);
  });
});
