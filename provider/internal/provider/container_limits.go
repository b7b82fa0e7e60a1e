package provider

import (
	"github.com/hashicorp/terraform-plugin-framework-validators/int64validator"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/moby/moby/api/types/container"
)

const megabyte = 1024 * 1024

// limitsModel has a field for each row of limits.
type limitsModel struct {
	Memory     types.Int64 `tfsdk:"memory"`
	MemorySwap types.Int64 `tfsdk:"memory_swap"`
}

// limits are the attributes that become the container's resources, by name.
// Schema, creation, update and refresh all go by this table.
var limits = map[string]struct {
	attribute schema.Attribute
	send      func(m *limitsModel, to *container.Resources)
	refresh   func(m *limitsModel, found container.Resources)
}{
	"memory": {
		attribute: schema.Int64Attribute{
			Optional:    true,
			Description: "Memory limit in MB.",
			Validators:  []validator.Int64{int64validator.AtLeast(0)},
		},
		send:    func(m *limitsModel, to *container.Resources) { to.Memory = bytesOf(m.Memory) },
		refresh: func(m *limitsModel, found container.Resources) { m.Memory = sizeOrNull(m.Memory, found.Memory) },
	},
	"memory_swap": {
		attribute: schema.Int64Attribute{
			Optional:    true,
			Description: "Limit of memory and swap together in MB, -1 for none.",
			Validators:  []validator.Int64{int64validator.AtLeast(-1)},
		},
		send: func(m *limitsModel, to *container.Resources) { to.MemorySwap = bytesOf(m.MemorySwap) },
		refresh: func(m *limitsModel, found container.Resources) {
			m.MemorySwap = sizeOrNull(m.MemorySwap, found.MemorySwap)
		},
	},
}

func (m *limitsModel) resources() container.Resources {
	var resources container.Resources
	for _, limit := range limits {
		limit.send(m, &resources)
	}
	return resources
}

func (m *limitsModel) refreshLimits(found container.Resources) {
	for _, limit := range limits {
		limit.refresh(m, found)
	}
}

// bytesOf converts MB to bytes and keeps -1, which means no limit.
func bytesOf(size types.Int64) int64 {
	if size.ValueInt64() > 0 {
		return size.ValueInt64() * megabyte
	}
	return size.ValueInt64()
}

// sizeOrNull converts bytes to MB and keeps "not set" where the engine says
// the same with a zero.
func sizeOrNull(state types.Int64, bytes int64) types.Int64 {
	if bytes == 0 && state.IsNull() {
		return state
	}
	if bytes > 0 {
		bytes /= megabyte
	}
	return types.Int64Value(bytes)
}
