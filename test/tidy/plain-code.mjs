/** Rules for oxlint that keep code readable, and open to the compiler's checks. */

function withoutCasts(node) {
  const isCast = node?.type === 'TSAsExpression' || node?.type === 'TSSatisfiesExpression';
  return isCast ? withoutCasts(node.expression) : node;
}

const noPacking = {
  create: (context) => ({
    SpreadElement(node) {
      const { type } = withoutCasts(node.argument);
      if (type === 'ObjectExpression' || type === 'ArrayExpression')
        context.report({ node, message: 'A spread hides misspelt properties. Write the items directly.' });
    },
    VariableDeclarator(node) {
      const value = withoutCasts(node.init);
      if (node.id.type !== 'ArrayPattern' || value?.type !== 'ArrayExpression') return;
      if (value.elements.every((element) => element?.type !== 'SpreadElement'))
        context.report({ node, message: 'Declare each variable separately.' });
    },
  }),
};

export default { meta: { name: 'plain-code' }, rules: { 'no-packing': noPacking } };
